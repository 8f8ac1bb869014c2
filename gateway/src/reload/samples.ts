/** Makes the requests with which `opened-paths.ts` compares two tables. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Entry } from '@grapevine/shared/config/gateway/reach/guards.ts';
import {
  belowFixedBeginning,
  commonPart,
  covers,
  fold,
  formatPattern,
  overlaps,
  type PathPattern,
} from '@grapevine/shared/config/gateway/reach/path-pattern.ts';
import type { Reach } from '@grapevine/shared/config/gateway/reach/reach.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';

/** A request that stands for all requests with its method and host within `pattern`. */
export interface Sample {
  readonly pattern: PathPattern;
  /** One path of `pattern`. `pattern` and `path` are both paths of the upstream. */
  readonly path: PathPattern;
  /** The client's path. Undefined if only another spelling leads to `path`, as `/users/ada%2Forders` does. */
  readonly url: string | undefined;
  readonly method: string;
  readonly headers: IncomingHttpHeaders & { readonly host: string };
}

/** Stands for any segment of a path or name of a host. No route can have it as a literal. */
const anyName = '*';

/** Yields sample requests on a route, for the paths that the route can reach and `guard` covers. */
export function* samplesOf(route: Route, entry: Entry, guard: Reach): Generator<Sample> {
  for (const pattern of commonPatterns(entry, guard)) {
    const conditions = headersFor(route);
    for (const path of pathsIn(pattern, entry)) {
      const url = covers(entry.reach.path, path) ? clientPathOf(route, formatPattern(path)) : undefined;
      for (const host of hostsFor(route, guard)) {
        for (const method of route.methods) yield { pattern, path, url, method, headers: { ...conditions, host } };
      }
    }
  }
}

/** An encoded `/` or `?` in a parameter leaves the route's path, so `/users/{id}` can reach all of `/users/**`. */
function commonPatterns({ reach: { path }, isBffApi }: Entry, guard: Reach): readonly PathPattern[] {
  const canLeave = !isBffApi && path.segments.includes(undefined);
  const reached = canLeave ? [path, belowFixedBeginning(path)] : [path];
  return reached.filter((one) => overlaps(fold(one), guard.folded)).map((one) => commonPart(one, guard.path));
}

/**
 * Returns one path of each length that the routes can tell apart. If `/admin` and `/admin/{page}` are still protected,
 * only the third path of `/admin/**` shows that the rest is open.
 */
function pathsIn(pattern: PathPattern, { all }: Entry): readonly PathPattern[] {
  const segments = pattern.segments.map((segment) => segment ?? anyName);
  if (!pattern.isPrefix) return [{ segments, isPrefix: false }];
  const sampled = fold(pattern);
  const lengths = all.filter(({ folded }) => overlaps(folded, sampled)).map(({ folded }) => folded.segments.length);
  const count = Math.max(segments.length, ...lengths) - segments.length + 2;
  return Array.from({ length: count }, (_, added) => ({
    segments: [...segments, ...Array<string>(added).fill(anyName)],
    isPrefix: false,
  }));
}

function clientPathOf({ rewrite }: Route, upstreamPath: string): string | undefined {
  return rewrite === undefined ? upstreamPath : rewrite.sourceOf(upstreamPath);
}

/** A wildcard such as `*.test` serves as a sample of its own hosts. */
function hostsFor(route: Route, guard: Reach): ReadonlySet<string> {
  const ofGuard = (guard.route.hosts ?? []).filter((host) => route.matchesHost(host));
  return new Set([...(route.config.hosts ?? [anyName]), ...ofGuard]);
}

/** Returns the headers that a request needs to match the route. */
function headersFor({ config }: Route): IncomingHttpHeaders {
  const lines = Object.entries(config.headers).flatMap(([name, condition]) => {
    if (condition === 'absent') return [];
    if (condition === 'present') return [[name, anyName]];
    return [[name, 'equals' in condition ? condition.equals : condition.contains]];
  });
  return Object.fromEntries(lines);
}
