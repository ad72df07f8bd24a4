# Debian's strace, with which a test delays a member's writes to disk.

up_strace() {
  need_packages strace
}
