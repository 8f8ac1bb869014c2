# Lets bff-web, and Prometheus in the namespace `monitoring`, read the gateways' metrics. They are on the admin listener, which has no login:
# without a network plugin that enforces policies, every pod could purge the cache.
apiVersion: v1
kind: Service
metadata:
  name: gateway-metrics
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: gateway}
  ports:
    - {name: metrics, port: 9080}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: gateway
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: gateway}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8080}]
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
        - podSelector:
            matchLabels: {app.kubernetes.io/name: grapevine, app.kubernetes.io/component: bff-web}
      ports: [{port: 9080}]
