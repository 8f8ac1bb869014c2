gateway:
  upstreams:
    shop:
      instances: [http://127.0.0.1:3000]
      healthCheck: {path: /health}
    chat:
      instances: [http://127.0.0.1:4001, http://127.0.0.1:4002]
      healthCheck: none
      sticky: cookie
  extraRoutes:
    - name: orders
      path: /orders/**
      upstream: shop
      scopes: {read: orders:read, write: orders:write}
      claimHeaders: {x-user-name: name}
    - name: chat
      path: /socket.io/**
      upstream: chat
      scopes: authenticated
      webSockets: true
      longPoll: true
    - name: overview
      path: /overview/{room}
      scopes: authenticated
      deadlineMs: 2000
      compose:
        orders: {path: /orders}
        unread: {path: '/mobile/v1/topics/rooms%2F{room}/count?after={query.after}', optional: true}
        queues: {path: /mobile/v1/queues, optional: true}
    - name: pages
      path: /**
      upstream: shop
      scopes: public
      keepHeaders: [host]
