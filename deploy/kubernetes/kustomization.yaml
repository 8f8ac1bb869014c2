apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: grapevine
resources:
  - namespace.yaml
  - nodes.yaml
  - bff-web.yaml
  - bff-mobile.yaml
  - bff-service.yaml
  - gateway.yaml
  - gateway-metrics.yaml
  # If grapevine.yaml has endpoints for webhooks, or routes for the bridge.
  # - webhooks.yaml
  # - bridge.yaml
configMapGenerator:
  - name: grapevine
    files: [grapevine.yaml]
images:
  # The image that you built and pushed.
  - name: grapevine
    newName: grapevine
    newTag: latest
