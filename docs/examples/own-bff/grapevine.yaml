gateway:
  upstreams:
    shop: {instances: [http://127.0.0.1:3000], actsForCaller: true}
  extraRoutes:
    - {name: shop, path: /shop/graphql, upstream: shop, scopes: authenticated}
