# Three nodes on a private network. No port is published, because the nodes use no keys.
#
#   docker compose up -d
#   docker compose exec node1 raftcs status
x-node: &node
  build: {context: ., dockerfile: Containerfile}
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  restart: unless-stopped
  environment:
    RAFTCS_ENDPOINTS: node1:7001,node2:7001,node3:7001
x-cluster: &cluster --cluster=1=node1:7101/node1:7001,2=node2:7101/node2:7001,3=node3:7101/node3:7001

services:
  node1:
    <<: *node
    command: ["--id=1", "--client-listen=node1:7001", "--peer-listen=node1:7101", *cluster]
    volumes: ["data1:/data"]
  node2:
    <<: *node
    command: ["--id=2", "--client-listen=node2:7001", "--peer-listen=node2:7101", *cluster]
    volumes: ["data2:/data"]
  node3:
    <<: *node
    command: ["--id=3", "--client-listen=node3:7001", "--peer-listen=node3:7101", *cluster]
    volumes: ["data3:/data"]

volumes:
  data1:
  data2:
  data3:
