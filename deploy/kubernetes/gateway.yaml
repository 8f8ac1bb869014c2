# Clients reach the gateway through this service: put an Ingress, a Gateway or a load balancer in front of it.
apiVersion: v1
kind: Service
metadata:
  name: gateway
spec:
  selector: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: gateway}
  ports:
    - {name: http, port: 8080, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: gateway}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: gateway
spec:
  replicas: 2
  strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}
  selector:
    matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: gateway}
  template:
    metadata:
      labels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: gateway}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: gateway}
      containers:
        - name: gateway
          image: grapevine
          args: [gateway, --config, /etc/grapevine]
          ports:
            - {name: http, containerPort: 8080}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # `gateway.healthPath`: succeeds while the gateway can serve. That depends on the BFFs, so it must not decide about restarts.
          readinessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 5, timeoutSeconds: 5}
          # The admin listener says whether the process runs. A command in the container reaches it, whatever `adminHost` and the network policy allow.
          livenessProbe:
            exec: {command: [node, -e, "fetch('http://127.0.0.1:9080/healthz').then(({ ok }) => process.exit(ok ? 0 : 1))"]}
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # New connections still arrive until all load balancers have noticed that this instance is about to end.
          lifecycle: {preStop: {exec: {command: [sleep, '10']}}}
          # An idle instance takes 65 MB, the cache up to 64 MB (`gateway.cache.maxBytes`), and each client connection 20 KB, so 20,000 take 400 MB.
          resources:
            requests: {cpu: 500m, memory: 256Mi}
            limits: {memory: 1Gi}
          volumeMounts:
            - {name: config, mountPath: /etc/grapevine, readOnly: true}
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: grapevine}
              - secret:
                  name: grapevine
                  items:
                    - {key: edge.key, path: edge.key}
                    - {key: jwks.json, path: jwks.json}
                    - {key: api-keys.json, path: api-keys.json}
                    - {key: revoked.json, path: revoked.json}
