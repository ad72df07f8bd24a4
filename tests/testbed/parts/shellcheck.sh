# Debian's ShellCheck, which checks the scripts that the panel generates.

up_shellcheck() {
  need_packages shellcheck
}
