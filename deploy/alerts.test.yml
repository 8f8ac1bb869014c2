# promtool test rules alerts.test.yml
rule_files:
  - alerts.yml
evaluation_interval: 15s
tests:
  - name: a fork raises an alert within two minutes, equal logs raise none
    interval: 15s
    external_labels:
      runbooks: https://example.com/console/runbooks.html
    input_series:
      - series: 'grapevine_forks{service="node-1",instance="node-1"}'
        values: '0 0 1x20'
      - series: 'grapevine_forks{service="node-2",instance="node-2"}'
        values: '0x22'
    alert_rule_test:
      - alertname: GrapevineForked
        eval_time: 30s
      - alertname: GrapevineForked
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, instance: node-1 }
            exp_annotations:
              summary: node-1 has a forked log
              description: 'Open forks: 1. An operator has to resolve them.'
              runbook_url: https://example.com/console/runbooks.html#grapevineforked

  - name: work queues raise an alert if no node has a quorum, not if one node is isolated
    interval: 15s
    input_series:
      - series: 'grapevine_queue_quorum{service="node-1",instance="node-1"}'
        values: '0x40'
      - series: 'grapevine_queue_quorum{service="node-2",instance="node-2"}'
        values: '1x20 0x20'
    alert_rule_test:
      - alertname: GrapevineQueuesStopped
        eval_time: 4m
      - alertname: GrapevineQueuesStopped
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: No node can deliver the jobs of work queues
              description: None reaches a majority of the voters. Publishing still works.
              runbook_url: docs/reference/runbooks.md#grapevinequeuesstopped

  - name: a job that waits for long raises an alert, short waits do not
    interval: 1m
    input_series:
      - series: 'grapevine_queue_oldest_ready_seconds{service="node-1",instance="node-1"}'
        values: '0+60x40'
      - series: 'grapevine_queue_oldest_ready_seconds{service="node-2",instance="node-2"}'
        values: '5x40'
    alert_rule_test:
      - alertname: GrapevineJobsWait
        eval_time: 12m
      - alertname: GrapevineJobsWait
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: A job has been waiting for a worker for 20m 0s
              description: Its group has no workers, or too few. Paused groups do not count.
              runbook_url: docs/reference/runbooks.md#grapevinejobswait

  - name: jobs raise an alert if most attempts fail, and if some fail for good
    interval: 1m
    input_series:
      - series: 'grapevine_queue_deliveries_total{service="node-1",instance="node-1"}'
        values: '0+100x40'
      - series: 'grapevine_queue_failures_total{service="node-1",instance="node-1"}'
        values: '0+10x10 150+75x30'
      - series: 'grapevine_queue_dead_letters_total{service="node-1",instance="node-1"}'
        values: '4x30 10x10'
    alert_rule_test:
      - alertname: GrapevineJobsFail
        eval_time: 10m
      - alertname: GrapevineDeadLetters
        eval_time: 20m
      - alertname: GrapevineJobsFail
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 75% of the attempts to process jobs fail
              description: Workers report errors, or do not settle their jobs in time.
              runbook_url: docs/reference/runbooks.md#grapevinejobsfail
      - alertname: GrapevineDeadLetters
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 6 jobs failed for good within an hour
              description: Nobody processes them any more, unless they are repeated.
              runbook_url: docs/reference/runbooks.md#grapevinedeadletters

  - name: a large clock difference raises an alert, a small one does not
    interval: 15s
    input_series:
      - series: 'grapevine_clock_ahead_seconds{service="node-1",instance="node-1"}'
        values: '2x40'
      - series: 'grapevine_clock_ahead_seconds{service="node-2",instance="node-2"}'
        values: '0x4 86400x36'
    alert_rule_test:
      - alertname: GrapevineClockWrong
        eval_time: 1m
      - alertname: GrapevineClockWrong
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Clocks in the cluster differ by 1d 0h 0m 0s
              description: The clock of one node is ahead, and so are the times of its messages.
              runbook_url: docs/reference/runbooks.md#grapevineclockwrong

  - name: a wrong clock and other rules raise one alert each, however many nodes report them
    interval: 1m
    input_series:
      - series: 'grapevine_members_with_wrong_clock{service="node-1",instance="node-1"}'
        values: '1x40'
      - series: 'grapevine_members_with_wrong_clock{service="node-2",instance="node-2"}'
        values: '1x40'
      - series: 'grapevine_members_with_other_rules{service="node-1",instance="node-1"}'
        values: '1x40'
      - series: 'grapevine_members_with_other_rules{service="node-2",instance="node-2"}'
        values: '1x40'
    alert_rule_test:
      - alertname: GrapevineClocksDiffer
        eval_time: 4m
      - alertname: GrapevineClocksDiffer
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: The clock of a node is more than 30 s from those of the others
              description: Servers refuse each other's requests, and nothing is pruned. grapevine status names the node.
              runbook_url: docs/reference/runbooks.md#grapevineclocksdiffer
      - alertname: GrapevineRulesDiffer
        eval_time: 25m
      - alertname: GrapevineRulesDiffer
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Nodes have different rules for retention or pruning
              description: They may show different messages, and nothing is pruned. grapevine status names them.
              runbook_url: docs/reference/runbooks.md#grapevinerulesdiffer

  - name: differing messages raise an alert, and so does a long comparison that has found none
    interval: 1m
    input_series:
      - series: 'grapevine_comparing_messages{service="node-1",instance="node-1"}'
        values: '1x70'
      - series: 'grapevine_differing_messages{service="node-1",instance="node-1"}'
        values: '50x70'
      - series: 'grapevine_comparing_messages{service="node-2",instance="node-2"}'
        values: '1x70'
      - series: 'grapevine_differing_messages{service="node-2",instance="node-2"}'
        values: '0x70'
      - series: 'grapevine_comparing_messages{service="node-3",instance="node-3"}'
        values: '1x10 0x59'
      - series: 'grapevine_differing_messages{service="node-3",instance="node-3"}'
        values: '3x10 0x59'
    alert_rule_test:
      - alertname: GrapevineMessagesDiffer
        eval_time: 10m
      - alertname: GrapevineMessagesDiffer
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, service: node-1, instance: node-1 }
            exp_annotations:
              summary: node-1 differs from other nodes in 50 readable messages
              description: It lacks messages that others keep, or shows messages that others have erased.
              runbook_url: docs/reference/runbooks.md#grapevinemessagesdiffer
      - alertname: GrapevineComparisonUnfinished
        eval_time: 55m
      - alertname: GrapevineComparisonUnfinished
        eval_time: 65m
        exp_alerts:
          - exp_labels: { severity: warning, service: node-2, instance: node-2 }
            exp_annotations:
              summary: node-2 has not finished comparing its messages for an hour
              description: It may lack messages that others keep, or show messages that others have erased.
              runbook_url: docs/reference/runbooks.md#grapevinecomparisonunfinished

  - name: pruning that is held up for hours raises an alert, unless it goes on in between
    interval: 1m
    input_series:
      - series: 'grapevine_pruning_held_up_by_members{service="node-1",instance="node-1"}'
        values: '1x380'
      - series: 'grapevine_pruning_held_up_by_members{service="node-2",instance="node-2"}'
        values: '1x200 0 1x178'
    alert_rule_test:
      - alertname: GrapevinePruningHeldUp
        eval_time: 5h
      - alertname: GrapevinePruningHeldUp
        eval_time: 370m
        exp_alerts:
          - exp_labels: { severity: warning, service: node-1, instance: node-1 }
            exp_annotations:
              summary: Pruning at node-1 has been held up for 6 hours
              description: What remains of expired messages stays on its disk. grapevine status names the cause.
              runbook_url: docs/reference/runbooks.md#grapevinepruningheldup

  - name: a certificate raises an alert two weeks before it expires
    interval: 1m
    input_series:
      - series: 'grapevine_certificate_seconds_left{service="gateway",instance="a:8080",option="gateway.tls"}'
        values: '1210200-60x30'
      - series: 'grapevine_certificate_seconds_left{service="gateway",instance="a:8080",option="gateway.upstreamTls"}'
        values: '99999999x30'
      - series: 'grapevine_certificate_seconds_left{service="gateway",instance="a:8080",option="gateway.tls.acme"}'
        values: '500000-60x30'
    alert_rule_test:
      - alertname: GrapevineCertificateExpires
        eval_time: 10m
      - alertname: GrapevineCertificateExpires
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, service: gateway, instance: 'a:8080', option: gateway.tls }
            exp_annotations:
              summary: The certificate gateway.tls of gateway a:8080 expires in 13d 23h 50m 0s
              description: After that, others reject its connections.
              runbook_url: docs/reference/runbooks.md#grapevinecertificateexpires

  - name: orders of a certificate that keep failing raise an alert, and one failure does not
    interval: 1m
    input_series:
      - series: 'grapevine_certificate_failed_orders{instance="a:8080"}'
        values: '1x15 2x15'
      - series: 'grapevine_certificate_failed_orders{instance="b:8080"}'
        values: '1x15 0x15'
    alert_rule_test:
      - alertname: GrapevineCertificateOrderFails
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, instance: 'a:8080' }
            exp_annotations:
              summary: The gateway a:8080 cannot obtain its certificate
              description: Clients will reject it once the present one has expired.
              runbook_url: docs/reference/runbooks.md#grapevinecertificateorderfails

  - name: an overdue renewal raises an alert, even if no order has failed
    interval: 1m
    input_series:
      - series: 'grapevine_certificate_failed_orders{instance="a:8080"}'
        values: '0x30'
      - series: 'grapevine_certificate_overdue_domains{instance="a:8080"}'
        values: '1x30'
      - series: 'grapevine_certificate_overdue_domains{instance="b:8080"}'
        values: '0x30'
    alert_rule_test:
      - alertname: GrapevineCertificateOrderFails
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, instance: 'a:8080' }
            exp_annotations:
              summary: The gateway a:8080 cannot obtain its certificate
              description: Clients will reject it once the present one has expired.
              runbook_url: docs/reference/runbooks.md#grapevinecertificateorderfails

  - name: a gateway that is cut off from revocations raises an alert, and one without BFFs none
    interval: 1m
    input_series:
      - series: 'grapevine_gateway_revocations_state{instance="a:9080",state="cut-off"}'
        values: '0x5 1x10 0x5'
      - series: 'grapevine_gateway_revocations_state{instance="b:9080",state="off"}'
        values: '1x20'
    alert_rule_test:
      - alertname: GrapevineRevocationsStale
        eval_time: 5m
      - alertname: GrapevineRevocationsStale
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, instance: 'a:9080' }
            exp_annotations:
              summary: The gateway a:9080 cannot read the revocations of the cluster
              description: It accepts credentials that were revoked since then, or none at all if it has just started.
              runbook_url: docs/reference/runbooks.md#grapevinerevocationsstale

  - name: an invalid file of keys raises an alert until it is corrected
    interval: 1m
    input_series:
      - series: 'grapevine_gateway_credentials_stale{instance="a:9080",source="apiKeysFile"}'
        values: '0x5 1x10 0x5'
    alert_rule_test:
      - alertname: GrapevineCredentialsStale
        eval_time: 5m
      - alertname: GrapevineCredentialsStale
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, instance: 'a:9080', source: apiKeysFile }
            exp_annotations:
              summary: The gateway a:9080 cannot use apiKeysFile
              description: Credentials that were removed or revoked since then stay valid.
              runbook_url: docs/reference/runbooks.md#grapevinecredentialsstale
      - alertname: GrapevineCredentialsStale
        eval_time: 20m

  - name: a node that stays behind raises an alert, the others do not
    interval: 15s
    input_series:
      - series: 'grapevine_messages{service="node-1",instance="node-1"}'
        values: '0+100x60'
      - series: 'grapevine_messages{service="node-2",instance="node-2"}'
        values: '0+100x60'
      - series: 'grapevine_messages{service="node-3",instance="node-3"}'
        values: '0x60'
    alert_rule_test:
      - alertname: GrapevineNodeBehind
        eval_time: 2m
      - alertname: GrapevineNodeBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, service: node-3, instance: node-3 }
            exp_annotations:
              summary: node-3 lacks 4000 messages that another node has
              description: 'This is more than 1,000 messages and one minute of publishes: gossip is not catching up.'
              runbook_url: docs/reference/runbooks.md#grapevinenodebehind

  - name: nodes are not behind when they are only scraped at different times
    interval: 15s
    input_series:
      - series: 'grapevine_messages{service="node-1",instance="node-1"}'
        values: '0+75000x60'
      - series: 'grapevine_messages{service="node-2",instance="node-2"}'
        values: '0x1 0+75000x60'
    alert_rule_test:
      - alertname: GrapevineNodeBehind
        eval_time: 12m

  - name: one failed request in 50 raises an alert, one in 500 does not
    interval: 15s
    input_series:
      - series: 'grapevine_gateway_request_seconds_count{route="web",status="2xx",instance="edge"}'
        values: '0+490x40 19600+998x40'
      - series: 'grapevine_gateway_request_seconds_count{route="web",status="5xx",instance="edge"}'
        values: '0+10x40 400+2x40'
    alert_rule_test:
      - alertname: GrapevineErrors
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 2% of the requests fail with a 5xx status
              description: More than 1 % of the requests have failed for five minutes.
              runbook_url: docs/reference/runbooks.md#grapevineerrors
      - alertname: GrapevineErrors
        eval_time: 18m

  - name: long polls, subscriptions and WebSockets are not slow requests
    interval: 15s
    input_series:
      - series: 'grapevine_gateway_request_seconds_bucket{route="mobile-sync",le="1",instance="edge"}'
        values: '0x80'
      - series: 'grapevine_gateway_request_seconds_bucket{route="mobile-sync",le="+Inf",instance="edge"}'
        values: '0+10x80'
      - series: 'grapevine_gateway_request_seconds_bucket{route="service-lease",le="1",instance="edge"}'
        values: '0x80'
      - series: 'grapevine_gateway_request_seconds_bucket{route="service-lease",le="+Inf",instance="edge"}'
        values: '0+10x80'
      - series: 'grapevine_gateway_request_seconds_bucket{route="mobile",status="1xx",le="1",instance="edge"}'
        values: '0x80'
      - series: 'grapevine_gateway_request_seconds_bucket{route="mobile",status="1xx",le="+Inf",instance="edge"}'
        values: '0+10x80'
      - series: 'grapevine_gateway_request_seconds_bucket{route="web",le="1",instance="edge"}'
        values: '0+90x80'
      - series: 'grapevine_gateway_request_seconds_bucket{route="web",le="2.5",instance="edge"}'
        values: '0+100x80'
      - series: 'grapevine_gateway_request_seconds_bucket{route="web",le="+Inf",instance="edge"}'
        values: '0+100x80'
    alert_rule_test:
      - alertname: GrapevineSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, route: web }
            exp_annotations:
              summary: One in a hundred requests on the route web takes 2.35s or longer
              description: Streams and long polls are not included.
              runbook_url: docs/reference/runbooks.md#grapevineslow

  - name: a half-open breaker and a stopped node raise alerts
    interval: 15s
    input_series:
      - series: 'grapevine_gateway_breaker_open{upstream="web",target="http://a",instance="edge"}'
        values: '1x2 0x20'
      - series: 'grapevine_gateway_breaker_open{upstream="web",target="http://b",instance="edge"}'
        values: '1 0.5x7 1 0.5x12'
      - series: 'up{job="grapevine-nodes",instance="127.0.0.1:7102"}'
        values: '1x4 0x20'
    alert_rule_test:
      - alertname: GrapevineBreakerOpen
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, upstream: web, target: http://b }
            exp_annotations:
              summary: The breaker of http://b (web) is open or half open
              description: Half of its responses were failures, and no probe has succeeded since.
              runbook_url: docs/reference/runbooks.md#grapevinebreakeropen
      - alertname: GrapevineNodeDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, job: grapevine-nodes, instance: '127.0.0.1:7102' }
            exp_annotations:
              summary: 127.0.0.1:7102 does not respond
              description: Prometheus cannot read its /metrics. Its newest messages with acks=1 may exist only on its disk.
              runbook_url: docs/reference/runbooks.md#grapevinenodedown

  - name: servers whose clocks differ are reported, one forged request is not
    interval: 15s
    input_series:
      - series: 'grapevine_identity_refusals_total{service="bff-web",instance="web",cause="clock"}'
        values: '0 0+3x20'
      - series: 'grapevine_identity_refusals_total{service="bff-web",instance="web",cause="key"}'
        values: '0 0 1x20'
    alert_rule_test:
      - alertname: GrapevineServersDistrust
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, instance: web, cause: clock }
            exp_annotations:
              summary: 'web rejects requests of another server: its clock differs'
              description: Users who reach it through that server get 503 INTERNAL_AUTH_FAILED.
              runbook_url: docs/reference/runbooks.md#grapevineserversdistrust

  - name: errors of the cluster in GraphQL responses raise an alert, those of clients do not
    interval: 1m
    input_series:
      - series: 'grapevine_graphql_operations_total{service="bff-web",type="query"}'
        values: '0+1000x40'
      - series: 'grapevine_graphql_errors_total{service="bff-web",code="NOT_FOUND"}'
        values: '0+900x40'
      - series: 'grapevine_graphql_errors_total{service="bff-web",code="UNAVAILABLE"}'
        values: '0x15 0+20x25'
    alert_rule_test:
      - alertname: GrapevineGraphqlErrors
        eval_time: 15m
      - alertname: GrapevineGraphqlErrors
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 2% of the GraphQL operations fail in the cluster
              description: Their responses have the status 200, so other alerts do not count them.
              runbook_url: docs/reference/runbooks.md#grapevinegraphqlerrors

  - name: a store that rejects writes and repaired corruption raise alerts
    interval: 15s
    input_series:
      - series: 'grapevine_store_writable{service="node-1",instance="node-1"}'
        values: '1 0x20'
      - series: 'grapevine_segments_damaged_total{service="node-1",instance="node-1"}'
        values: '0x8 1x12'
      - series: 'grapevine_tree_nodes_mended_total{service="node-1",instance="node-1"}'
        values: '0x20'
      - series: 'grapevine_view_records_mended_total{service="node-1",instance="node-1"}'
        values: '0x20'
    alert_rule_test:
      - alertname: GrapevineStoreNotWritable
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, service: node-1, instance: node-1 }
            exp_annotations:
              summary: node-1 accepts no writes
              description: Its disk is full, fails or hangs. Reads still work.
              runbook_url: docs/reference/runbooks.md#grapevinestorenotwritable
      - alertname: GrapevineDataDamaged
        eval_time: 1m

  - name: a disk raises a warning before it is full, and a critical alert then
    interval: 1m
    input_series:
      - series: 'grapevine_disk_bytes{instance="node-1"}'
        values: '10240x60'
      - series: 'grapevine_disk_room_bytes{instance="node-1"}'
        values: '5120x20 1024x20 0x20'
    alert_rule_test:
      - alertname: GrapevineDiskFilling
        eval_time: 20m
      - alertname: GrapevineDiskFilling
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, instance: node-1 }
            exp_annotations:
              summary: node-1 has room for 1kiB of new messages
              description: That is less than 15 % of its disk, or will be used up within 6 hours.
              runbook_url: docs/reference/runbooks.md#grapevinediskfilling
      - alertname: GrapevineDiskFull
        eval_time: 35m
      - alertname: GrapevineDiskFull
        eval_time: 45m
        exp_alerts:
          - exp_labels: { severity: critical, instance: node-1 }
            exp_annotations:
              summary: node-1 refuses new messages
              description: Only the reserve of its disk is left. Revocations, erasures, settlements and retention still work.
              runbook_url: docs/reference/runbooks.md#grapevinediskfull

  - name: a webhook endpoint that fails for an hour raises an alert, and a single failure does not
    interval: 5m
    input_series:
      - series: 'grapevine_webhook_endpoint_failing{service="webhooks",endpoint="shop"}'
        values: '0 1x20'
      - series: 'grapevine_webhook_endpoint_failing{service="webhooks",endpoint="billing"}'
        values: '0 1x5 0x15'
    alert_rule_test:
      - alertname: GrapevineWebhooksFailing
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, endpoint: shop }
            exp_annotations:
              summary: The webhook endpoint shop has failed for an hour
              description: Its messages wait and are tried again for three days.
              runbook_url: docs/reference/runbooks.md#grapevinewebhooksfailing

  - name: a route of the bridge that fails for 15 minutes raises an alert
    interval: 1m
    input_series:
      - series: 'grapevine_bridge_route_failing{service="bridge",route="orders"}'
        values: '0 1x30'
      - series: 'grapevine_bridge_route_failing{service="bridge",route="payments"}'
        values: '0 1x5 0x25'
    alert_rule_test:
      - alertname: GrapevineBridgeFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, route: orders }
            exp_annotations:
              summary: The route orders of the bridge has failed for 15 minutes
              description: Its messages wait, and are copied as soon as both sides work.
              runbook_url: docs/reference/runbooks.md#grapevinebridgefailing

  - name: rows of an outbox that wait for 5 minutes raise an alert
    interval: 1m
    input_series:
      - series: 'grapevine_bridge_route_delay_seconds{service="bridge",route="orders"}'
        values: '0+60x10'
      - series: 'grapevine_bridge_route_delay_seconds{service="bridge",route="payments"}'
        values: '20x10'
    alert_rule_test:
      - alertname: GrapevineBridgeDelayed
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, route: orders }
            exp_annotations:
              summary: Rows of the outbox of the route orders have waited for 5 minutes
              description: They are published when a long transaction in PostgreSQL ends.
              runbook_url: docs/reference/runbooks.md#grapevinebridgedelayed

  - name: a growing backlog of the archive raises an alert, and one that is worked off does not
    interval: 1m
    input_series:
      - series: 'grapevine_archive_backlog_seconds{service="cluster-node",instance="node-1",work="storing"}'
        values: '0+60x50'
      - series: 'grapevine_archive_backlog_seconds{service="cluster-node",instance="node-1",work="erasing"}'
        values: '0+60x35 0x14'
    alert_rule_test:
      - alertname: GrapevineArchiveBacklog
        eval_time: 35m
        exp_alerts: []
      - alertname: GrapevineArchiveBacklog
        eval_time: 45m
        exp_alerts:
          - exp_labels: { severity: warning, service: cluster-node, instance: node-1, work: storing }
            exp_annotations:
              summary: node-1 is more than half an hour behind with storing in the archive
              description: "New messages have no copy there, or erased text stays in it."
              runbook_url: docs/reference/runbooks.md#grapevinearchivebacklog

  - name: a broken object of the archive raises an alert, and one that is repaired does not
    interval: 1m
    input_series:
      - series: 'grapevine_archive_broken_objects{service="cluster-node",instance="node-1"}'
        values: '0 2x10'
      - series: 'grapevine_archive_broken_objects{service="cluster-node",instance="node-2"}'
        values: '0x7 1 1 1 0'
    alert_rule_test:
      - alertname: GrapevineArchiveObjectBroken
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, service: cluster-node, instance: node-1 }
            exp_annotations:
              summary: node-1 cannot repair 2 objects of the archive
              description: "Their messages cannot be read, and erased text may stay in them."
              runbook_url: docs/reference/runbooks.md#grapevinearchiveobjectbroken

  - name: an archive that cannot be used raises an alert, and a short interruption does not
    interval: 1m
    input_series:
      - series: 'grapevine_archive_failures_total{service="cluster-node",instance="node-1"}'
        values: '0x5 6+6x30'
      - series: 'grapevine_archive_failures_total{service="cluster-node",instance="node-2"}'
        values: '0x5 3x30'
    alert_rule_test:
      - alertname: GrapevineArchiveUnavailable
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, service: cluster-node, instance: node-1 }
            exp_annotations:
              summary: node-1 cannot use the archive
              description: "Old messages cannot be read from it, and nodes keep what they would move there: their disks fill up."
              runbook_url: docs/reference/runbooks.md#grapevinearchiveunavailable

  - name: a file that stays rejected raises an alert, and one that is being copied does not
    interval: 15s
    input_series:
      - series: 'grapevine_files_rejected{service="cluster-node",instance="node-1"}'
        values: '0 1x10'
      - series: 'grapevine_files_rejected{service="cluster-node",instance="node-2"}'
        values: '0x6 1 1 0'
    alert_rule_test:
      - alertname: GrapevineFileRejected
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, instance: node-1 }
            exp_annotations:
              summary: node-1 cannot use one of its files
              description: "The previous content still applies. A restart can fail."
              runbook_url: docs/reference/runbooks.md#grapevinefilerejected
