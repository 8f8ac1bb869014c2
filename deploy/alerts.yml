# Alert rules for Prometheus. They expect the jobs and labels of prometheus.yml. docs/reference/runbooks.md says what to do about each alert.
# The external label `runbooks` is the URL of that page, for the links in notifications; see prometheus.yml.
# promtool test rules alerts.test.yml
groups:
  - name: grapevine-replicas
    rules:
      - alert: GrapevineForked
        expr: >-
          max by (instance) (grapevine_forks) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has a forked log"
          description: "Open forks: {{ $value }}. An operator has to resolve them."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineforked'
      - alert: GrapevineNodeBehind
        expr: >-
          (max(grapevine_messages) - on () group_right () grapevine_messages) > on () group_left () (1000 + 60 * clamp_min(max(deriv(grapevine_messages[5m])), 0))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value }} messages that another node has"
          description: "This is more than 1,000 messages and one minute of publishes: gossip is not catching up."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinenodebehind'
      - alert: GrapevineArrivalSlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(grapevine_arrival_seconds_bucket[5m]))) > 2.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "One in a hundred messages takes {{ $value | humanizeDuration }} or longer to reach {{ $labels.instance }}"
          description: "Readers see messages on this node that much later, or the nodes' clocks differ."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinearrivalslow'
      - alert: GrapevineClockWrong
        expr: >-
          max(grapevine_clock_ahead_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Clocks in the cluster differ by {{ $value | humanizeDuration }}"
          description: "The clock of one node is ahead, and so are the times of its messages."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineclockwrong'
      - alert: GrapevineClocksDiffer
        expr: >-
          max(grapevine_members_with_wrong_clock) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The clock of a node is more than 30 s from those of the others"
          description: "Servers refuse each other's requests, and nothing is pruned. grapevine status names the node."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineclocksdiffer'
      - alert: GrapevineRulesDiffer
        expr: >-
          max(grapevine_members_with_other_rules) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Nodes have different rules for retention or pruning"
          description: "They may show different messages, and nothing is pruned. grapevine status names them."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinerulesdiffer'
      - alert: GrapevineMessagesDiffer
        expr: >-
          grapevine_differing_messages > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} differs from other nodes in {{ $value }} readable messages"
          description: "It lacks messages that others keep, or shows messages that others have erased."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinemessagesdiffer'
      - alert: GrapevineComparisonUnfinished
        expr: >-
          grapevine_comparing_messages == 1 unless grapevine_differing_messages > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has not finished comparing its messages for an hour"
          description: "It may lack messages that others keep, or show messages that others have erased."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinecomparisonunfinished'
      - alert: GrapevineCertificateExpires
        expr: >-
          min by (service, instance, option) (grapevine_certificate_seconds_left{option!="gateway.tls.acme"}) < 14 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The certificate {{ $labels.option }} of {{ $labels.service }} {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "After that, others reject its connections."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinecertificateexpires'
      - alert: GrapevineCertificateOrderFails
        expr: >-
          max by (instance) (grapevine_certificate_failed_orders) > 0 or max by (instance) (grapevine_certificate_overdue_domains) > 0
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: "The gateway {{ $labels.instance }} cannot obtain its certificate"
          description: "Clients will reject it once the present one has expired."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinecertificateorderfails'
      - alert: GrapevineCredentialsStale
        expr: >-
          max by (instance, source) (grapevine_gateway_credentials_stale) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The gateway {{ $labels.instance }} cannot use {{ $labels.source }}"
          description: "Credentials that were removed or revoked since then stay valid."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinecredentialsstale'
      - alert: GrapevineRevocationsStale
        expr: >-
          max by (instance) (grapevine_gateway_revocations_state{state=~"loading|cut-off"}) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The gateway {{ $labels.instance }} cannot read the revocations of the cluster"
          description: "It accepts credentials that were revoked since then, or none at all if it has just started."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinerevocationsstale'
      - alert: GrapevineNodeDown
        expr: >-
          up{job="grapevine-nodes"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} does not respond"
          description: "Prometheus cannot read its /metrics. Its newest messages with acks=1 may exist only on its disk."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinenodedown'
      - alert: GrapevineMemberDead
        expr: >-
          max by (instance) (grapevine_members_dead) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} counts {{ $value }} members as dead"
          description: "They do not respond to gossip, because they or the network between the nodes failed."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinememberdead'
      - alert: GrapevineNameConflict
        expr: >-
          max by (instance) (grapevine_name_conflicts) > 0 or max by (instance) (grapevine_superseded) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} sees two processes with one name or origin"
          description: "A data directory was copied, or a node was started twice."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinenameconflict'
      - alert: GrapevineCatchUpsBreak
        expr: >-
          increase(grapevine_catch_ups_total{outcome="broken"}[1h]) > 5
        labels:
          severity: warning
        annotations:
          summary: "Catch-ups of {{ $labels.instance }} failed {{ $value | printf `%.0f` }} times within an hour"
          description: "Nodes cannot reach each other's HTTP ports, or too many nodes join at the same time."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinecatchupsbreak'
      - alert: GrapevineDatagramsDropped
        expr: >-
          sum by (instance, reason) (rate(grapevine_datagrams_dropped_total[5m])) > 10
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} drops {{ $value | humanize }} datagrams per second ({{ $labels.reason }})"
          description: "A sender without the cluster's key uses the gossip port, or nodes have different keys or versions."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinedatagramsdropped'
  - name: grapevine-storage
    rules:
      - alert: GrapevineStoreNotWritable
        expr: >-
          grapevine_store_writable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} accepts no writes"
          description: "Its disk is full, fails or hangs. Reads still work."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinestorenotwritable'
      - alert: GrapevineDiskFilling
        expr: >-
          grapevine_disk_room_bytes > 0 and (grapevine_disk_room_bytes < 0.15 * grapevine_disk_bytes or predict_linear(grapevine_disk_room_bytes[1h], 6 * 3600) < 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has room for {{ $value | humanize1024 }}B of new messages"
          description: "That is less than 15 % of its disk, or will be used up within 6 hours."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinediskfilling'
      - alert: GrapevineDiskFull
        expr: >-
          grapevine_disk_room_bytes == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses new messages"
          description: "Only the reserve of its disk is left. Revocations, erasures, settlements and retention still work."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinediskfull'
      - alert: GrapevinePruningHeldUp
        expr: >-
          grapevine_pruning_held_up_by_members > 0
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: "Pruning at {{ $labels.instance }} has been held up for 6 hours"
          description: "What remains of expired messages stays on its disk. grapevine status names the cause."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinepruningheldup'
      - alert: GrapevineDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(grapevine_store_write_seconds_bucket[10m]))) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "One in a hundred writes of {{ $labels.instance }} takes {{ $value | humanizeDuration }} or longer"
          description: "Publishes wait for the disk."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinediskslow'
      - alert: GrapevineQuarantine
        expr: >-
          grapevine_quarantined_segments > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot repair {{ $value }} corrupted segments"
          description: "No peer has sent a healthy copy."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinequarantine'
      - alert: GrapevineArchiveUnavailable
        expr: >-
          increase(grapevine_archive_failures_total[10m]) > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use the archive"
          description: "Old messages cannot be read from it, and nodes keep what they would move there: their disks fill up."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinearchiveunavailable'
      - alert: GrapevineArchiveBacklog
        expr: >-
          grapevine_archive_backlog_seconds > 1800
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is more than half an hour behind with {{ $labels.work }} in the archive"
          description: "New messages have no copy there, or erased text stays in it."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinearchivebacklog'
      - alert: GrapevineArchiveObjectBroken
        expr: >-
          grapevine_archive_broken_objects > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot repair {{ $value }} objects of the archive"
          description: "Their messages cannot be read, and erased text may stay in them."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinearchiveobjectbroken'
      - alert: GrapevineDataDamaged
        expr: >-
          increase(grapevine_segments_damaged_total[6h]) + increase(grapevine_tree_nodes_mended_total[6h]) + increase(grapevine_view_records_mended_total[6h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} found {{ $value | printf `%.0f` }} corrupted records within 6 hours"
          description: "They are repaired from peers, but a faulty disk or memory is likely to cause more corruption."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinedatadamaged'
  - name: grapevine-queues
    rules:
      - alert: GrapevineQueuesStopped
        expr: >-
          max(grapevine_queue_quorum) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No node can deliver the jobs of work queues"
          description: "None reaches a majority of the voters. Publishing still works."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinequeuesstopped'
      - alert: GrapevineJobsWait
        expr: >-
          max(grapevine_queue_oldest_ready_seconds) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A job has been waiting for a worker for {{ $value | humanizeDuration }}"
          description: "Its group has no workers, or too few. Paused groups do not count."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinejobswait'
      - alert: GrapevineJobsFail
        expr: >-
          sum(rate(grapevine_queue_failures_total[10m])) / sum(rate(grapevine_queue_deliveries_total[10m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the attempts to process jobs fail"
          description: "Workers report errors, or do not settle their jobs in time."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinejobsfail'
      - alert: GrapevineDeadLetters
        expr: >-
          sum(increase(grapevine_queue_dead_letters_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | printf `%.0f` }} jobs failed for good within an hour"
          description: "Nobody processes them any more, unless they are repeated."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinedeadletters'
  - name: grapevine-edge
    rules:
      - alert: GrapevineServersDistrust
        expr: >-
          sum by (instance, cause) (rate(grapevine_identity_refusals_total[1m])) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} rejects requests of another server: its {{ $labels.cause }} differs"
          description: "Users who reach it through that server get 503 INTERNAL_AUTH_FAILED."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineserversdistrust'
      - alert: GrapevineGatewayDown
        expr: >-
          up{job="grapevine-gateway"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The gateway at {{ $labels.instance }} does not respond"
          description: "Its admin listener cannot be reached."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinegatewaydown'
      - alert: GrapevineBffDown
        expr: >-
          up{job="grapevine-bffs"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The BFF at {{ $labels.instance }} does not respond"
          description: "Its clients get 503 unless another instance runs."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinebffdown'
      - alert: GrapevineErrors
        expr: >-
          sum(rate(grapevine_gateway_request_seconds_count{status="5xx"}[5m])) / sum(rate(grapevine_gateway_request_seconds_count[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests fail with a 5xx status"
          description: "More than 1 % of the requests have failed for five minutes."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineerrors'
      - alert: GrapevineGraphqlErrors
        expr: >-
          sum(rate(grapevine_graphql_errors_total{code=~"INTERNAL|UNAVAILABLE|UPSTREAM_.*"}[5m])) / sum(rate(grapevine_graphql_operations_total[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the GraphQL operations fail in the cluster"
          description: "Their responses have the status 200, so other alerts do not count them."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinegraphqlerrors'
      - alert: GrapevineSlow
        expr: >-
          histogram_quantile(0.99, sum by (route, le) (rate(grapevine_gateway_request_seconds_bucket{route!~"web-events|mobile-sync|mobile-graphql|mobile-signals|mobile-job|service-lease",status!="1xx"}[5m]))) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "One in a hundred requests on the route {{ $labels.route }} takes {{ $value | humanizeDuration }} or longer"
          description: "Streams and long polls are not included."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineslow'
      - alert: GrapevineBreakerOpen
        expr: >-
          max by (upstream, target) (grapevine_gateway_breaker_open) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The breaker of {{ $labels.target }} ({{ $labels.upstream }}) is open or half open"
          description: "Half of its responses were failures, and no probe has succeeded since."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinebreakeropen'
      - alert: GrapevineUpstreamUnavailable
        expr: >-
          min by (upstream, target) (grapevine_gateway_upstream_available) == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.target }} ({{ $labels.upstream }}) is not available"
          description: "It fails its health checks, or was ejected after failures."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineupstreamunavailable'
      - alert: GrapevineShedding
        expr: >-
          sum by (instance, reason) (rate(grapevine_gateway_shed_total[5m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The gateway rejects {{ $value | humanize }} requests per second ({{ $labels.reason }})"
          description: "The load exceeds its limits."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineshedding'
      - alert: GrapevineRateLimiting
        expr: >-
          sum by (limit) (rate(grapevine_gateway_rate_limited_total[5m])) > 10
        for: 15m
        labels:
          severity: info
        annotations:
          summary: "{{ $value | humanize }} requests per second exceed the rate limit per {{ $labels.limit }}"
          description: "A client sends too many requests, or the limit is too low."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineratelimiting'
      - alert: GrapevineRatesNotShared
        expr: >-
          max by (instance) (grapevine_gateway_rates_counted_in{place="insurance"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The gateway {{ $labels.instance }} does not share its rate limits"
          description: "Redis is unavailable, so each gateway applies its own share of the limits."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineratesnotshared'
      - alert: GrapevineConfigRefused
        expr: >-
          max by (instance) (grapevine_gateway_config_refused) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The gateway {{ $labels.instance }} rejected its configuration file"
          description: "The previous configuration stays active. A restart would fail."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevineconfigrefused'
      - alert: GrapevineFileRejected
        expr: >-
          max by (instance) (grapevine_files_rejected) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use one of its files"
          description: "The previous content still applies. A restart can fail."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinefilerejected'
      - alert: GrapevineWebhooksFailing
        expr: >-
          max by (endpoint) (grapevine_webhook_endpoint_failing) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The webhook endpoint {{ $labels.endpoint }} has failed for an hour"
          description: "Its messages wait and are tried again for three days."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinewebhooksfailing'
      - alert: GrapevineBridgeFailing
        expr: >-
          max by (route) (grapevine_bridge_route_failing) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The route {{ $labels.route }} of the bridge has failed for 15 minutes"
          description: "Its messages wait, and are copied as soon as both sides work."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinebridgefailing'
      - alert: GrapevineBridgeDelayed
        expr: >-
          max by (route) (grapevine_bridge_route_delay_seconds) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Rows of the outbox of the route {{ $labels.route }} have waited for 5 minutes"
          description: "They are published when a long transaction in PostgreSQL ends."
          runbook_url: '{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#grapevinebridgedelayed'
