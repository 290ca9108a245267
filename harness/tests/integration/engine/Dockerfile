# What a node has to see as `docker run` does: USER, whiteouts, ENV, WORKDIR, ENTRYPOINT and CMD.
FROM etcd
COPY busybox /bin/
RUN ["/bin/busybox", "--install", "-s", "/bin"]
RUN echo db:x:999:998::/data:/bin/sh >/etc/passwd && echo db:x:998: >/etc/group && \
    mkdir -p /data /app/replaced && chown db:db /data && touch /app/kept /app/gone /app/replaced/old
RUN rm -r /app/gone /app/replaced && mkdir /app/replaced && touch /app/replaced/new
ENV ETCD_DATA_DIR=/data/etcd
USER db
WORKDIR /app
VOLUME /data
ENTRYPOINT ["sh", "-c", "echo sees $(id -u):$(id -g) $HOME $PWD $(find . -type f | sort) $*; exec etcd $*", "sh"]
CMD ["--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://localhost:2379"]
