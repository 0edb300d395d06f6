# Three nodes on one machine, for development. docs/operate/installing.md, "Compose", says how to use them.
# The nodes ask for no password, so their ports are published only on 127.0.0.1.
name: kahuna

x-environment: &environment
  KAHUNA_INSECURE: "true"
  KAHUNA_LISTEN: 0.0.0.0:4870
  KAHUNA_HTTP: 0.0.0.0:4871
  KAHUNA_REDIS: 0.0.0.0:6379
  KAHUNA_HTTP_SERVES: all
  KAHUNA_INITIAL_CLUSTER: n1=n1:4870,n2=n2:4870,n3=n3:4870

x-node: &node
  image: kahuna
  pull_policy: never                # the image is built from the Containerfile; a registry's image of that name is somebody else's
  restart: on-failure
  mem_limit: 1g                     # the node derives its memory budget from it
  ulimits: { nofile: 65536 }
  healthcheck:
    test:                           # asks for /ready with bash, because the image has no curl
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/4871 && printf 'GET /ready HTTP/1.0\r\n\r\n' >&3 && head -n 1 <&3 | grep ' 200 '
    interval: 2s
    timeout: 2s
    start_period: 30s

services:
  n1:
    <<: *node
    environment: { <<: *environment, KAHUNA_NODE_ID: n1 }
    ports: ["127.0.0.1:4870:4870", "127.0.0.1:4871:4871"]
    volumes: ["n1:/var/lib/kahuna"]
  n2:
    <<: *node
    environment: { <<: *environment, KAHUNA_NODE_ID: n2 }
    ports: ["127.0.0.1:4872:4870", "127.0.0.1:4873:4871"]
    volumes: ["n2:/var/lib/kahuna"]
  n3:
    <<: *node
    environment: { <<: *environment, KAHUNA_NODE_ID: n3 }
    ports: ["127.0.0.1:4874:4870", "127.0.0.1:4875:4871"]
    volumes: ["n3:/var/lib/kahuna"]
  kahuna-redis:                     # one address for the Redis ports of all nodes
    image: docker.io/library/haproxy:2.6
    restart: on-failure
    environment: { BIND: "0.0.0.0:6379" }
    ports: ["127.0.0.1:4876:6379"]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    depends_on: [n1, n2, n3]        # it also starts while a node is unhealthy

volumes: { n1: {}, n2: {}, n3: {} }
