import type { GatewayRouteConfig } from './route-schema.ts';

/**
 * What each option of a route is for. A new option does not compile until it is listed here.
 *
 * - `rule`: who may use the route's resources, and how much. A rule also applies if another route forwards the request,
 *   so the gateway's `Verdict` must have a member with the option's name.
 * - `local`: which requests the route gets, where they lead, and how the route handles them.
 */
const optionKinds = {
  hosts: 'local',
  path: 'local',
  methods: 'local',
  headers: 'local',
  developmentOnly: 'local',
  upstream: 'local',
  optional: 'local',
  rewrite: 'local',
  rawPaths: 'local',
  keepHeaders: 'local',

  scopes: 'rule',
  forwardAuth: 'rule',
  apiKeyHeader: 'rule',
  pages: 'rule',
  ipAccess: 'rule',
  cors: 'rule',
  rate: 'rule',
  maxInFlight: 'rule',
  maxBodyBytes: 'rule',
  cache: 'rule',
  requestHeaders: 'rule',
  responseHeaders: 'rule',

  name: 'local',
  redirect: 'local',
  respond: 'local',
  compose: 'local',
  transparent: 'local',
  engine: 'local',
  webSockets: 'local',
  optionalToken: 'local',
  claimHeaders: 'local',
  compress: 'local',
  priority: 'local',
  timeoutMs: 'local',
  deadlineMs: 'local',
  hedgeAfterMs: 'local',
  longPoll: 'local',
  longPollWord: 'local',
  deprecation: 'local',
} as const satisfies Record<keyof GatewayRouteConfig, 'rule' | 'local'>;

type Option = keyof typeof optionKinds;
export type RuleOption = { [Name in Option]: (typeof optionKinds)[Name] extends 'rule' ? Name : never }[Option];
