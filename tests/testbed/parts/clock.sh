# A library that sets one process's clock ahead of the machine's (clock/ahead.c).

up_clock() {
  local source=$here/clock/ahead.c library=$bed/lib/ahead.so
  need_packages gcc libc6-dev
  [ ! "$library" -nt "$source" ] || return 0
  say "building clock/ahead.c"
  mkdir -p "$bed/lib"
  gcc -O2 -Wall -Werror -shared -fPIC -o "$library.new" "$source"
  mv "$library.new" "$library"
}
