# Sources the helpers and parts for up and down, in dependency order.

here=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
for file in "$here"/ground/{places,daemon,namespace,packages,gobuild,tools}.sh "$here"/parts/*.sh; do
  # shellcheck disable=SC1090 # the loop names them
  source "$file"
done
