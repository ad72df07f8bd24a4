# Debian's zsh and fish, for the tests of shell completion.

up_shells() {
  need_packages zsh fish
}
