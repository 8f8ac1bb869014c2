# Nodes discover each other, and BFFs discover nodes, by the DNS name `nodes`.
apiVersion: v1
kind: Service
metadata:
  name: nodes
spec:
  clusterIP: None
  # Nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: node}
  ports:
    - {name: http, port: 7101}
    - {name: gossip, port: 7201, protocol: UDP}
---
# Every message stays on two of three nodes while one is moved.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nodes
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: node}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: node
spec:
  serviceName: nodes
  # Scale here: applying this file undoes `kubectl scale`.
  replicas: 3
  # After a power failure, a node accepts writes once it has reached others: starting one after the other could wait for ever.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: node}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: node}
      containers:
        - name: node
          image: grapevine
          args: [node, --config, /etc/grapevine]
          env:
            # node-0, node-1, …: a node keeps its name and its volume.
            - name: GRAPEVINE_NODE__NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # Work queues need a majority of these nodes.
            - name: GRAPEVINE_NODE__QUEUES__VOTERS
              value: '[node-0, node-1, node-2]'
          ports:
            - {name: http, containerPort: 7101}
            - {name: gossip, containerPort: 7201, protocol: UDP}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # A node may have to convert or repair all its data first, so this is in effect no limit. Its log shows the progress.
          startupProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 2, failureThreshold: 1000000}
          livenessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 5, timeoutSeconds: 5}
          # An idle node takes 130 MB, and messages that wait for the disk up to 32 MB (`node.queueBytes`). The rest caches the database.
          # There is no CPU limit: others consider a node that is slowed down dead.
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          volumeMounts:
            - {name: config, mountPath: /etc/grapevine, readOnly: true}
            - {name: data, mountPath: /data}
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: grapevine}
              - secret: {name: grapevine, items: [{key: cluster.key, path: cluster.key}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 20Gi}}
