import { z } from 'zod';
import { allMethods } from './methods.ts';

/** In `keepHeaders`, this stands for all names with an underscore. */
export const underscoreNames = '*_*';
/** An upstream gets these headers from a client only if the route has them in `keepHeaders`. */
export const keepableHeaders = ['host', 'authorization', 'x-api-key', underscoreNames] as const;

/** No route can allow more than these two limits, which are the defaults of a transparent route. */
export const largestBodyBytes = 1024 ** 4;
export const longestSilenceMs = 600_000;

/** The options on which the defaults depend. The route's own schema reports their mistakes. */
const transparentRoute = z.looseObject({
  transparent: z.literal(true),
  upstream: z.string(),
  methods: z.array(z.string()).optional(),
  requestHeaders: z.looseObject({ set: z.looseObject({}).optional() }).optional(),
});

/**
 * Adds the defaults of `transparent` to a route as it was written, except the defaults that the route's other options
 * rule out.
 */
export function withTransparentDefaults(written: unknown): unknown {
  const { data: route, success } = transparentRoute.safeParse(written);
  if (!success) return written;
  const { methods = allMethods, engine = 'proxy', scopes, requestHeaders } = route;
  const setNames = Object.keys(requestHeaders?.set ?? {}).map((name) => name.toLowerCase());
  const canKeep = (name: string): boolean => !setNames.includes(name) && (name !== 'host' || engine === 'proxy');
  // Preflight requests would reach the service without a token, so a route with scopes has to set `cors: upstream`
  // explicitly.
  const leavesCors = scopes === 'public' && methods.includes('OPTIONS');
  return {
    methods,
    webSockets: true,
    rawPaths: true,
    keepHeaders: keepableHeaders.filter(canKeep),
    maxBodyBytes: largestBodyBytes,
    timeoutMs: longestSilenceMs,
    deadlineMs: longestSilenceMs,
    ...(leavesCors && { cors: 'upstream' }),
    ...route,
  };
}
