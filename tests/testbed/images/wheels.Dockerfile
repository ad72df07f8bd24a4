FROM etcdpanel/base:bookworm
COPY root /opt/wheels
ENV PIP_NO_INDEX=1 PIP_FIND_LINKS=/opt/wheels
