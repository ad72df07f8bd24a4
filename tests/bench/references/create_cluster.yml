# The steps of create_cluster.sh. `folder` and `etcd` are passed as extra variables.
- hosts: all
  become: true
  gather_facts: false
  strategy: free
  tasks:
    - ansible.builtin.copy: {src: "{{ etcd }}", dest: /opt/reference/, mode: "0755"}
    - ansible.builtin.user: {name: reference, system: true, create_home: false}
    - ansible.builtin.file: {path: /var/lib/reference, state: directory, owner: reference, mode: "0700"}
    - ansible.builtin.copy:
        src: "{{ folder }}/{{ inventory_hostname }}.service"
        dest: /etc/systemd/system/reference.service
        mode: "0644"
    - ansible.builtin.systemd_service: {name: reference, enabled: true, state: started}
