# Prometheus configuration for a cluster started with `npm start`: prometheus --config.file=prometheus.yml. For other clusters,
# change the hosts; docs/operations/monitoring.md has the jobs for one with certificates, and for Kubernetes. Keep the names of the
# jobs, because the alert rules use them.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
  external_labels:
    # Alerts link to this page. A copy of docs/reference/runbooks.md elsewhere also opens while the gateway is down.
    runbooks: http://127.0.0.1:8080/console/runbooks.html
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: grapevine-nodes
    # Keeps the labels `service` and `instance` that the processes set themselves.
    honor_labels: true
    static_configs:
      - targets: ['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7103']
  - job_name: grapevine-bffs
    honor_labels: true
    static_configs:
      - targets: ['127.0.0.1:8081', '127.0.0.1:8082', '127.0.0.1:8083']
    # This metric is for the console. It names principals, so its series would pile up.
    metric_relabel_configs: &withoutPrincipals
      - source_labels: [__name__]
        regex: grapevine_limited_principal_refusals
        action: drop
  - job_name: grapevine-gateway
    honor_labels: true
    static_configs:
      - targets: ['127.0.0.1:9080']
    metric_relabel_configs: *withoutPrincipals
  # If you send webhooks:
  # - job_name: grapevine-webhooks
  #   honor_labels: true
  #   static_configs:
  #     - targets: ['127.0.0.1:8084']
  # If you use the bridge:
  # - job_name: grapevine-bridge
  #   honor_labels: true
  #   static_configs:
  #     - targets: ['127.0.0.1:8085']
