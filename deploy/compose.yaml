# A cluster on one machine, in containers: docs/how-to/containers.md has the commands.
name: grapevine

x-service: &service
  image: grapevine
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  # Longer than the 9 s after which services end a graceful stop themselves; the usual 10 s are too close to it.
  stop_grace_period: 15s

x-node: &node
  <<: *service
  command: [node, --config, /etc/grapevine]
  # Nodes and BFFs find the nodes by this name.
  networks: {default: {aliases: [nodes]}}
  configs: &configs
    - {source: grapevine.yaml, target: /etc/grapevine/grapevine.yaml}
  secrets:
    - {source: cluster.key, target: /etc/grapevine/cluster.key}

x-bff: &bff
  <<: *service
  configs: *configs
  secrets:
    - {source: cluster.key, target: /etc/grapevine/cluster.key}
    - {source: edge.key, target: /etc/grapevine/edge.key}

services:
  node-1:
    <<: *node
    environment: {GRAPEVINE_NODE__NAME: node-1, GRAPEVINE_NODE__QUEUES__VOTERS: &voters '[node-1, node-2, node-3]'}
    volumes: ['node-1:/data']
  node-2:
    <<: *node
    environment: {GRAPEVINE_NODE__NAME: node-2, GRAPEVINE_NODE__QUEUES__VOTERS: *voters}
    volumes: ['node-2:/data']
  node-3:
    <<: *node
    environment: {GRAPEVINE_NODE__NAME: node-3, GRAPEVINE_NODE__QUEUES__VOTERS: *voters}
    volumes: ['node-3:/data']
  bff-web:
    <<: *bff
    command: [bff-web, --config, /etc/grapevine]
    environment: {GRAPEVINE_BFF_WEB__GATEWAY_METRICS: 'http://gateway:9080/metrics'}
  bff-mobile:
    <<: *bff
    command: [bff-mobile, --config, /etc/grapevine]
  bff-service:
    <<: *bff
    command: [bff-service, --config, /etc/grapevine]
  gateway:
    <<: *service
    command: [gateway, --config, /etc/grapevine]
    # bff-web reads the metrics at the admin listener, which has no login: do not publish its port, or let untrusted containers join this network.
    # Without TLS, tokens must not leave this machine.
    ports: ['${GRAPEVINE_LISTEN:-127.0.0.1:8080}:8080']
    configs: *configs
    secrets:
      - {source: edge.key, target: /etc/grapevine/edge.key}
      - {source: jwks.json, target: /etc/grapevine/jwks.json}
      - {source: api-keys.json, target: /etc/grapevine/api-keys.json}
      - {source: revoked.json, target: /etc/grapevine/revoked.json}
  # These two start only with `--profile webhooks` or `--profile bridge`.
  webhooks:
    <<: *service
    command: [webhooks, --config, /etc/grapevine]
    profiles: [webhooks]
    configs: *configs
    secrets:
      - {source: webhooks.key, target: /etc/grapevine/webhooks.key}
  bridge:
    <<: *service
    command: [bridge, --config, /etc/grapevine]
    profiles: [bridge]
    configs: *configs
    secrets:
      - {source: bridge.key, target: /etc/grapevine/bridge.key}

volumes:
  node-1:
  node-2:
  node-3:

configs:
  grapevine.yaml: {file: kubernetes/grapevine.yaml}

secrets:
  cluster.key: {file: ../deployment/secrets/cluster.key}
  edge.key: {file: ../deployment/secrets/edge.key}
  jwks.json: {file: ../deployment/secrets/jwks.json}
  api-keys.json: {file: ../deployment/secrets/api-keys.json}
  revoked.json: {file: ../deployment/secrets/revoked.json}
  webhooks.key: {file: ../deployment/secrets/webhooks.key}
  bridge.key: {file: ../deployment/secrets/bridge.key}
