import type { CorsConfig } from '@grapevine/shared/config/gateway/cors-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import type { Match, RoutedRequest, RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { Verdict } from '@grapevine/shared/routes/verdict.ts';
import { announcedBytes } from '../../limit/body-size.ts';
import type { EdgeRequest, RequestContext, Step } from '../../request/request-context.ts';

/**
 * Implements the CORS protocol of the Fetch standard: tells browsers which origins may send requests and read
 * responses, and responds to their preflight requests. Other origins get no CORS headers, so that browsers withhold the
 * response from their pages. A route can have custom rules, except for the requests that `isReserved` keeps from all
 * routes. Returns undefined if there are no rules.
 */
export function cors(
  config: CorsConfig | undefined,
  table: RouteTable,
  isReserved: (request: EdgeRequest) => boolean,
): Step | undefined {
  const usual = config && rulesOf(config, 'gateway.cors.origins');
  const ofRoutes = new Map(table.routes.map((route) => [route, rulesOfRoute(route, usual)]));
  const applyUsual = usual && applyRules([usual]);
  if (table.routes.every((route) => route.config.cors === undefined)) return applyUsual;
  const stepFor = ({ cors: routes, leavesCorsToUpstream }: Verdict): Step | undefined => {
    if (leavesCorsToUpstream) return leaveToUpstream;
    const all = routes.map((route) => ofRoutes.get(route));
    return all.every((rules) => rules !== undefined) ? applyRules(all) : undefined;
  };
  const steps = new WeakMap<Verdict, Step | undefined>();
  return (request, response, next) => {
    const { url, headers, method } = request;
    const match = matchOf(table, { url, headers, method: askedMethod(request) ?? method });
    const step = 'route' in match && !isReserved(request) ? steps.getOrInsertComputed(match, stepFor) : applyUsual;
    return step === undefined ? next() : step(request, response, next);
  };
}

/**
 * For the parts of composed routes: takes back from the composed response what a part's routes do not allow by their
 * own lists of origins. Returns undefined if no route has such a list.
 */
export function narrowComposedCors({ routes }: RouteTable): Step | undefined {
  const ownRules = new Map(routes.map((route) => [route, rulesOfRoute(route, undefined)]));
  if (ownRules.values().every((rules) => rules === undefined)) return undefined;
  return ({ context: { composed, verdict }, headers: { origin = '' } }, _response, next) => {
    for (const rules of verdict?.cors.flatMap((route) => ownRules.get(route) ?? []) ?? []) {
      if (!rules.allows(origin)) composed?.removeResponseHeader('access-control-allow-origin');
      if (!rules.config.credentials) composed?.removeResponseHeader('access-control-allow-credentials');
    }
    next();
  };
}

/**
 * If the request's method override is refused, returns the match without the override, so that the route's pages can
 * read the error. The step `matchRoute` refuses the request.
 */
function matchOf(table: RouteTable, request: RoutedRequest): Match {
  try {
    return table.find(request);
  } catch {
    return table.findWithoutOverride(request);
  }
}

/** One set of rules, with the name of the option that lists its origins. */
interface Rules {
  readonly config: CorsConfig;
  readonly option: string;
  allows(origin: string): boolean;
}

function rulesOf(config: CorsConfig, option: string): Rules {
  return { config, option, allows: config.origins.includes('*') ? () => true : originMatcher(config.origins) };
}

/** Returns undefined if the gateway itself allows no other origin on this route. */
function rulesOfRoute({ name, config }: Route, usual: Rules | undefined): Rules | undefined {
  if (config.cors === undefined) return usual;
  return config.cors === 'upstream' ? undefined : rulesOf(config.cors, `cors.origins of the route ${name}`);
}

/** Returns the method that a preflight request asks about; undefined for other requests. */
function askedMethod({ method, headers }: EdgeRequest): string | undefined {
  return method === 'OPTIONS' && headers.origin !== undefined ? headers['access-control-request-method'] : undefined;
}

const leaveToUpstream: Step = (request, _response, next) => {
  const hasBody = announcedBytes(request) > 0 || request.hasOpenBody;
  request.context.isPreflight = askedMethod(request) !== undefined && !hasBody;
  next();
};

/** Allows what all of the rules allow. */
function applyRules(all: readonly Rules[]): Step {
  const isOpen = all.every((rules) => rules.config.origins.includes('*'));
  const config = all.map((rules): Permissions => rules.config).reduce(commonPermissions);
  return (request, response, next) => {
    const { context, headers } = request;
    // `Vary` is also set for a request without `Origin`: a cache must not use that response for a page of another
    // origin.
    context.setResponseHeader('vary', 'origin');
    const { origin } = headers;
    if (origin === undefined) return next();
    const isPreflight = askedMethod(request) !== undefined;
    const refusing = all.find((rules) => !rules.allows(origin));
    if (refusing === undefined) allow(context, config, isOpen ? '*' : origin);
    else if (isPreflight) throw new GrapevineError('FORBIDDEN', `${refusing.option} does not contain ${origin}.`);
    if (!isPreflight) return next();
    context.setResponseHeader('vary', 'origin, access-control-request-method, access-control-request-headers');
    response.writeHead(204, [
      ...context.responseHeaders,
      'access-control-allow-methods',
      config.methods.join(', '),
      'access-control-allow-headers',
      config.requestHeaders.join(', '),
      'access-control-max-age',
      String(config.maxAgeSeconds),
    ]);
    response.end();
  };
}

/** What the pages of an allowed origin may do. */
type Permissions = Omit<CorsConfig, 'origins'>;

function commonPermissions(first: Permissions, second: Permissions): Permissions {
  return {
    methods: first.methods.filter((method) => second.methods.includes(method)),
    requestHeaders: first.requestHeaders.filter((name) => second.requestHeaders.includes(name)),
    exposedHeaders: first.exposedHeaders.filter((name) => second.exposedHeaders.includes(name)),
    credentials: first.credentials && second.credentials,
    maxAgeSeconds: Math.min(first.maxAgeSeconds, second.maxAgeSeconds),
  };
}

/** Returns a test for the origins and patterns in `listed`. The entry `*` is not a pattern. */
export function originMatcher(listed: readonly string[]): (origin: string) => boolean {
  const sources = listed.map((origin) =>
    origin
      .replace(/[.+*[\]]/g, '\\$&')
      .replace('//\\*', '//[a-z0-9_-]+(\\.[a-z0-9_-]+)*')
      .replace(/:\\\*$/, '(:\\d{1,5})?'),
  );
  const pattern = new RegExp(`^(${sources.join('|')})$`);
  return (origin) => origin !== '' && pattern.test(origin);
}

function allow(context: RequestContext, { credentials, exposedHeaders }: Permissions, origin: string): void {
  context.setResponseHeader('access-control-allow-origin', origin);
  if (credentials) context.setResponseHeader('access-control-allow-credentials', 'true');
  if (exposedHeaders.length > 0) context.setResponseHeader('access-control-expose-headers', exposedHeaders.join(', '));
  // Allowed origins may also read resources that they load without CORS.
  context.setResponseHeader('cross-origin-resource-policy', 'cross-origin');
}
