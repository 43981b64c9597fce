# The base needs Node 26 or later, npm and sh.
ARG BASE=node:26-slim

FROM ${BASE} AS build
WORKDIR /source
COPY . .
RUN npm ci --no-audit --no-fund \
 && rm -f dist/bundles/*.cache \
 && mkdir -p /package/dist \
 && cp -R LICENSE package.json bin /package \
 && cp -R dist/*.?js dist/*.json dist/*.txt dist/bundles dist/page /package/dist

FROM ${BASE}
COPY --from=build /package /opt/vedette
ENV PATH=/opt/vedette/bin:$PATH VEDETTE_DIR=/data VEDETTE_BIND=0.0.0.0
# The first starts store V8's code, which a read-only container cannot do. That code is tied to the time of its bundle, and a
# layer keeps only whole seconds.
RUN touch -t 200001010000 /opt/vedette/dist/bundles/*.cjs \
 && vedette --version && vedette serve --help > /dev/null \
 && vedette-server --version && vedette-sentinel --version && vedette-cli --version \
 && mkdir -p /data && chown 999:999 /data && chmod 1777 /data
# Charts and Compose files for the images of Redis and Valkey use these names, and keep their data in the working directory. Unlike there,
# protected mode is on, so a server needs `requirepass`. A server that is started as root runs as the owner of /data.
RUN for name in server sentinel cli check-aof check-rdb; do \
      for project in redis valkey; do ln -s /opt/vedette/bin/vedette-$name /usr/local/bin/$project-$name; done; \
    done \
 && ln -sf /opt/vedette/bin/container/init /usr/local/bin/docker-entrypoint.sh
WORKDIR /data
VOLUME /data
EXPOSE 6379 8379
# /ready would fail while a member waits for the others, and some platforms end or hide such a container.
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["node", "/opt/vedette/bin/container/health-check", "live"]
ENTRYPOINT ["sh", "/opt/vedette/bin/container/init"]
CMD ["vedette", "serve"]
