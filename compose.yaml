# Three members and a proxy on one machine (docs/production.md#docker-compose):
#   VEDETTE_PASSWORD=... docker compose up --wait
name: vedette

x-common: &common
  build: .
  restart: unless-stopped
  environment:
    VEDETTE_MEMBERS: member-1,member-2,member-3
    VEDETTE_PASSWORD: ${VEDETTE_PASSWORD:?set it to the password for clients}
  # A member derives maxmemory from this limit. Without one, each would count on the whole machine.
  mem_limit: ${MEMBER_MEMORY:-1g}
  # A master switches over before it exits.
  stop_grace_period: 90s
  healthcheck:
    test: [CMD, node, /opt/vedette/bin/container/health-check, ready]
    interval: 5s
    timeout: 10s
    start_period: 5m

services:
  member-1:
    <<: *common
    command: [vedette, serve, --self, member-1]
    volumes: ['member-1:/data']
  member-2:
    <<: *common
    command: [vedette, serve, --self, member-2]
    volumes: ['member-2:/data']
  member-3:
    <<: *common
    command: [vedette, serve, --self, member-3]
    volumes: ['member-3:/data']
  proxy:
    <<: *common
    command: [vedette, serve, --proxy-only]
    # The proxy remembers the group, so that an empty one cannot replace it unnoticed.
    volumes: ['proxy:/data']
    ports: ['127.0.0.1:6379:6379', '127.0.0.1:8379:8379']

volumes:
  member-1:
  member-2:
  member-3:
  proxy:
