# Debian's zsh, fish and tcsh, for the tests of shell completion and of quoting over SSH.

up_shells() {
  need_packages zsh fish tcsh
}
