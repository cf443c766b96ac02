# Three secured nodes. The first start writes their keys, and those of `admin`, into the volume `keys`.
#
#   docker compose up -d
#   docker compose exec node1 raftcs status
x-image: &image
  build: {context: ., dockerfile: Containerfile}
  read_only: true
  cap_drop: [ALL]
x-node: &node
  <<: *image
  tmpfs: [/tmp]
  restart: unless-stopped
  # A stop takes a snapshot for up to 10 s, and waits up to 60 s for a hung plugin.
  stop_grace_period: 90s
  depends_on:
    init: {condition: service_completed_successfully}
  environment:
    RAFTCS_ENDPOINTS: node1:7001,node2:7001,node3:7001
    RAFTCS_KEY: /keys/cluster/admin/admin.key
    RAFTCS_SERVER_KEY: /keys/cluster/admin/servers.pub

services:
  init:
    <<: *image
    entrypoint:
      - sh
      - -c
      - test -d /keys/cluster || raftcs init-cluster /keys/cluster node1 node2 node3 --admin admin
    volumes: ["keys:/keys"]
  node1:
    <<: *node
    command: ["--config=/keys/cluster/node1/server.toml"]
    volumes: ["data1:/data", "keys:/keys:ro"]
  node2:
    <<: *node
    command: ["--config=/keys/cluster/node2/server.toml"]
    volumes: ["data2:/data", "keys:/keys:ro"]
  node3:
    <<: *node
    command: ["--config=/keys/cluster/node3/server.toml"]
    volumes: ["data3:/data", "keys:/keys:ro"]

volumes:
  keys:
  data1:
  data2:
  data3:
