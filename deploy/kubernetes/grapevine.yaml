# The configuration of all services, on Kubernetes and with Compose. `nodes`, `bff-web`, `bff-mobile`, `bff-service` and `gateway-metrics` are DNS names of their instances.
# Paths without a leading slash are relative to this file's directory. Changing this file restarts all pods.
secrets:
  clusterKeyFile: cluster.key
  edgeKeyFile: edge.key
  # Twice the two minutes that Kubernetes may take to update the files of a secret.
  rotateAfterMs: 240000

node:
  dataDir: /data/node
  # Removes the hashes of erased and expired messages after a week.
  pruneAfterSeconds: 604800
  registry: {kind: dns, name: nodes, port: 7201, intervalMs: 5000}

bffWeb:
  mode: production
  # `grapevine status` and the console see the gateways and BFFs through these.
  gatewayMetrics: {kind: dns, name: gateway-metrics, port: 9080, intervalMs: 5000}
  seeds: ['http://nodes:7101']

bffMobile:
  seeds: ['http://nodes:7101']

bffService:
  seeds: ['http://nodes:7101']

gateway:
  healthPath: /healthz
  # For the metrics. gateway-metrics.yaml limits who reaches this listener.
  adminHost: 0.0.0.0
  # More instances instead of more processes: each gets its own core, and one is restarted while the others work.
  workers: 1
  auth:
    jwksFile: jwks.json
    apiKeysFile: api-keys.json
    revocationsFile: revoked.json
  upstreams:
    # Shorter than the time for which a stopping BFF still accepts requests.
    web: {kind: dns, name: bff-web, port: 8081, intervalMs: 5000}
    mobile: {kind: dns, name: bff-mobile, port: 8082, intervalMs: 5000}
    service: {kind: dns, name: bff-service, port: 8083, intervalMs: 5000}

# Add `endpoints`: docs/how-to/webhooks.md.
webhooks:
  gateway: http://gateway:8080
  tokenFile: webhooks.key

# Add `routes`: docs/how-to/bridge.md.
bridge:
  gateway: http://gateway:8080
  tokenFile: bridge.key
