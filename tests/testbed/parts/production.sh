# For tests/production: an nginx image, and a machine image with nginx, PostgreSQL and Redis.

up_production() {
  need machine-image
  need uv
  need stack-images
  build_on_base nginx:stable "$here/images/nginx"
  base_reference=$machine_reference build_on_base etcdpanel-server:1 "$here/images/server"
}
