# Like the official image: one site in conf.d, and the logs on standard output and error.
ARG BASE_IMAGE
FROM $BASE_IMAGE
RUN apt-get update --option Acquire::Languages=none \
 && apt-get install --yes --no-install-recommends nginx \
 && rm -rf /var/lib/apt/lists/* /etc/nginx/sites-enabled/default \
 && ln -sf /dev/stdout /var/log/nginx/access.log \
 && ln -sf /dev/stderr /var/log/nginx/error.log
STOPSIGNAL SIGQUIT
CMD ["nginx", "-g", "daemon off;"]
