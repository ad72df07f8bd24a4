# Docker Compose from conda-forge, one program that runs alone, at $bed/bin/docker-compose.

compose_version=5.5.1

up_compose() {
  local home=$bed/compose/$compose_version
  conda_install "$home" "docker-compose=$compose_version" bin/docker-compose
  mkdir -p "$bed/bin"
  ln -sf "$home/bin/docker-compose" "$bed/bin/docker-compose"
}
