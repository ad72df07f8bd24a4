# Ansible through pip, as a reference in `make bench FIGURES=machines`.

ansible_version=2.19.3

up_ansible() {
  need_packages openssh-client python3-venv
  local home=$bed/ansible/$ansible_version
  [ -x "$home/bin/ansible-playbook" ] && return
  say "pip install ansible-core $ansible_version"
  /usr/bin/python3 -m venv "$home"
  outside "$home/bin/pip" install --quiet --disable-pip-version-check "ansible-core==$ansible_version"
}
