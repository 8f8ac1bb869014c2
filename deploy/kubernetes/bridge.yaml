# Copies messages along the routes in grapevine.yaml. One instance, because each one copies all incoming messages. Optional: docs/how-to/webhooks.md#run-webhooks-and-the-bridge has the commands.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: bridge
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: bridge}
  template:
    metadata:
      labels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: bridge}
    spec:
      automountServiceAccountToken: false
      # A graceful stop takes up to 9 s.
      terminationGracePeriodSeconds: 15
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
            matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: bridge}
      containers:
        - name: bridge
          image: grapevine
          args: [bridge, --config, /etc/grapevine]
          ports:
            - {name: http, containerPort: 8085}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # Ready while the gateway responds.
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 5, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: http}, initialDelaySeconds: 30, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          resources:
            requests: {cpu: 250m, memory: 256Mi}
            limits: {memory: 1Gi}
          volumeMounts:
            - {name: config, mountPath: /etc/grapevine, readOnly: true}
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: grapevine}
              - secret: {name: grapevine-bridge, items: [{key: bridge.key, path: bridge.key}]}
