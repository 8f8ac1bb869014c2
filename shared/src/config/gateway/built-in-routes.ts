import { auditScopes } from '../../contracts/cluster/audit.ts';
import { operations } from '../../contracts/operations.ts';
import { scopes } from '../../contracts/scopes.ts';
import type { RouteInput } from './route-schema.ts';

const pages = ['GET', 'HEAD'] as const;
/** The redirect from `/` to the console. */
export const startRouteName = 'start';
const startPage: Pick<RouteInput, 'redirect' | 'scopes' | 'methods'> = {
  redirect: '/console/',
  scopes: 'public',
  methods: [...pages],
};
const publishers = [...operations.publish.scope];
const groupReaders = [...operations.inspectGroup.scope];
const jobReaders = [...operations.readJobs.scope];
const jobCancellers = [...operations.cancelJob.scope];
const revokers = [...operations.revoke.scope];
const revocationReaders = [...operations.listRevocations.scope];
const schemaUsers = [...operations.readSchema.scope];
/**
 * Each field of the GraphQL schema requires its own scope, so the route admits every caller that has any of these
 * scopes.
 */
const webApi: RouteInput = {
  name: 'web',
  path: '/web/**',
  upstream: 'web',
  webSockets: true,
  scopes: [...scopes],
};
/** Short calls are most of the traffic, and `dispatch` forwards them in less CPU time. */
const mobileCalls = { upstream: 'mobile', engine: 'dispatch' } as const;
const mobileApi: RouteInput = {
  ...mobileCalls,
  name: 'mobile',
  path: '/mobile/v1/**',
  cache: true,
  scopes: { read: operations.readPage.scope, write: publishers, DELETE: [...operations.erase.scope] },
};
/** Calls of services. Their protocols send reads as POST too, so the path decides which scope a call needs. */
const calls = (name: string, path: string, needed: RouteInput['scopes']): RouteInput => ({
  name,
  path,
  methods: ['GET', 'POST'],
  upstream: 'service',
  engine: 'http2',
  optional: true,
  scopes: needed,
});

/**
 * Schemas of messages: a caller who may read or write a topic may read its schema and check messages against that
 * schema.
 */
const schemasApi: RouteInput = {
  ...mobileCalls,
  name: 'mobile-schemas',
  path: '/mobile/v1/schemas',
  scopes: { read: schemaUsers, write: operations.setSchema.scope, POST: schemaUsers },
};

/** Nodes check the permissions for the group and its topics. */
const queuesApi: RouteInput = {
  ...mobileCalls,
  name: 'mobile-queues',
  path: '/mobile/v1/queues',
  scopes: { read: groupReaders, write: operations.lease.scope },
};

/**
 * The default of `gateway.routes`; the first match applies. The scopes of these routes depend only on path and method.
 * Scopes that depend on a request's content, such as the scopes for GraphQL mutations, are enforced by the BFF, which
 * reads the caller's scopes from the identity header.
 */
export const builtInRoutes: RouteInput[] = [
  { ...startPage, name: startRouteName, path: '/' },
  // Without the trailing slash, relative links on the page would resolve outside /console/.
  { ...startPage, name: 'console-folder', path: '/console' },
  // Operators need the console most while the gateway is overloaded.
  {
    name: 'console',
    path: '/console/**',
    upstream: 'web',
    cache: true,
    scopes: 'public',
    methods: [...pages],
    priority: 'high',
  },
  // A browser that opens the GraphQL URL gets the GraphiQL page, which asks for a token. The request reaches the BFF
  // without an identity, so the BFF can return nothing but the page.
  {
    name: 'graphiql',
    path: '/web/graphql',
    methods: [...pages],
    headers: { authorization: 'absent', upgrade: 'absent', accept: { contains: 'text/html' } },
    developmentOnly: true,
    upstream: 'web',
    scopes: 'public',
  },
  { ...webApi, name: 'web-events', headers: { accept: { contains: 'text/event-stream' } } },
  { ...webApi, engine: 'dispatch' },
  {
    ...mobileApi,
    name: 'mobile-cluster',
    path: '/mobile/v1/cluster/**',
    cache: false,
    scopes: { read: operations.heads.scope, write: operations.repair.scope },
  },
  ...['openapi.json', 'docs'].map(
    (page): RouteInput => ({
      name: page === 'docs' ? 'mobile-docs' : 'mobile-openapi',
      path: `/mobile/v1/${page}`,
      methods: [...pages],
      upstream: 'mobile',
      cache: true,
      scopes: 'public',
    }),
  ),
  // The GraphQL field `sync` waits for news if it has the argument `wait`. Each field requires its own scope.
  {
    name: 'mobile-graphql',
    path: '/mobile/graphql',
    upstream: 'mobile',
    longPoll: true,
    longPollWord: 'wait',
    scopes: [operations.sync.scope, ...publishers],
  },
  // With a cache, a request that joined another client's identical request could wait twice as long.
  { ...mobileApi, name: 'mobile-sync', path: '/mobile/v1/sync', engine: 'proxy', cache: false, longPoll: true },
  {
    ...mobileCalls,
    name: 'mobile-signals',
    path: '/mobile/v1/topics/{topic}/signals',
    methods: [...pages],
    engine: 'proxy',
    longPoll: true,
    scopes: operations.readPage.scope,
  },
  // DELETE leaves a topic, and erases nothing.
  {
    ...mobileCalls,
    name: 'mobile-presence',
    path: '/mobile/v1/topics/{topic}/presence/{session}',
    scopes: publishers,
  },
  { ...mobileApi, name: 'mobile-topic', path: '/mobile/v1/topics/{topic}/**' },
  // Reads, although their method is POST.
  { ...mobileCalls, name: 'mobile-overview', path: '/mobile/v1/overview', scopes: operations.readOverview.scope },
  { ...mobileCalls, name: 'mobile-unread', path: '/mobile/v1/unread', scopes: operations.countUnread.scope },
  schemasApi,
  { ...schemasApi, name: 'mobile-schema', path: '/mobile/v1/schemas/{pattern}/**' },
  {
    ...mobileCalls,
    name: 'mobile-revocations',
    path: '/mobile/v1/revocations',
    scopes: { read: revocationReaders, write: revokers },
  },
  { ...mobileCalls, name: 'mobile-audit', path: '/mobile/v1/audit/**', scopes: [...auditScopes] },
  queuesApi,
  {
    ...queuesApi,
    name: 'mobile-job',
    path: '/mobile/v1/queues/{group}/jobs/{id}',
    methods: [...pages],
    engine: 'proxy',
    longPoll: true,
    scopes: jobReaders,
  },
  {
    ...queuesApi,
    name: 'mobile-cancel-job',
    path: '/mobile/v1/queues/{group}/jobs/{id}/cancel',
    scopes: jobCancellers,
  },
  { ...queuesApi, name: 'mobile-queue', path: '/mobile/v1/queues/{group}/**' },
  mobileApi,
  calls('service-publish', '/grapevine.v1.Messages/Publish', publishers),
  calls('service-publish-if', '/grapevine.v1.Messages/PublishIf', publishers),
  calls('service-publish-stream', '/grapevine.v1.Messages/PublishStream', publishers),
  calls('service-messages', '/grapevine.v1.Messages/**', operations.readPage.scope),
  { ...calls('service-lease', '/grapevine.v1.Queues/Lease', operations.lease.scope), longPoll: true },
  calls('service-job', '/grapevine.v1.Queues/GetJob', jobReaders),
  calls('service-watch-jobs', '/grapevine.v1.Queues/WatchJobs', jobReaders),
  calls('service-cancel-job', '/grapevine.v1.Queues/CancelJob', jobCancellers),
  {
    ...calls(
      'service-cancellations',
      '/grapevine.v1.Queues/WaitForCancellations',
      operations.waitForCancellations.scope,
    ),
    longPoll: true,
  },
  calls('service-groups', '/grapevine.v1.Queues/ListGroups', groupReaders),
  calls('service-inspect', '/grapevine.v1.Queues/Inspect', groupReaders),
  calls('service-dead-letters', '/grapevine.v1.Queues/ListDeadLetters', groupReaders),
  calls('service-queues', '/grapevine.v1.Queues/**', operations.lease.scope),
  calls('service-signal', '/grapevine.v1.Presence/SendSignal', publishers),
  calls('service-join', '/grapevine.v1.Presence/Join', publishers),
  calls('service-presence', '/grapevine.v1.Presence/**', operations.readPage.scope),
  calls('service-list-revocations', '/grapevine.v1.Revocations/ListRevocations', revocationReaders),
  calls('service-revocations', '/grapevine.v1.Revocations/**', revokers),
  calls('service-audit', '/grapevine.v1.Audit/**', [...auditScopes]),
  calls('service-cluster', '/grapevine.v1.Cluster/**', operations.heads.scope),
  calls('service-health', '/grpc.health.v1.Health/**', 'public'),
  calls('service-reflection', '/grpc.reflection.v1.ServerReflection/**', 'public'),
  calls('service-reflection-alpha', '/grpc.reflection.v1alpha.ServerReflection/**', 'public'),
];
