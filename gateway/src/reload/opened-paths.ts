/**
 * Finds the paths that a reload has opened. Routes guard each other, so an edit can open a path that it does not name:
 * a 403 for `/metrics` closes `/api/metrics` only until a route for `/**` takes over that path. This file asks the
 * judges of both tables about sample requests for everything that was protected, and compares their verdicts.
 */
import { setImmediate } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { isConfidential, routesInUse } from '@grapevine/shared/config/gateway/all-routes.ts';
import { covers, fold, formatPattern } from '@grapevine/shared/config/gateway/reach/path-pattern.ts';
import type { Reach } from '@grapevine/shared/config/gateway/reach/reach.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Judge } from '@grapevine/shared/routes/judge.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import { isDevelopment, RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { Logger } from 'pino';
import { freedHeaders } from './freed-headers.ts';
import { type Access, accessOf, lostGuard } from './lost-guard.ts';
import { type Sample, samplesOf } from './samples.ts';

/** The requests on `route` for paths within `upstreamPath` no longer need what `guard` demanded. */
export interface OpenedPath {
  readonly route: string;
  readonly upstream: string;
  readonly upstreamPath: string;
  /** `*` stands for the hosts that neither route names. */
  readonly hosts: readonly string[];
  readonly methods: readonly string[];
  readonly guard: string;
}

/**
 * A reload waits for the comparison, so the comparison may compute only this long. 256 routes that do not overlap need
 * a tenth of that time. Limiting the number of samples would not limit the time: one sample takes milliseconds if a
 * hundred routes cover its path.
 */
const maxComputingMs = 5_000;
/** Milliseconds of computing after which the comparison yields to the event loop, so that requests are served. */
const turnMs = 10;
/** Removing 100 guards from a service with 100 prefixes opens 10,000 paths, which would bury the rest of the log. */
const maxListedPaths = 500;

export async function logOpenedPaths(before: Config, next: Config, logger: Logger, clock: Clock): Promise<void> {
  if (isDeepStrictEqual(routesInUse(before.gateway), routesInUse(next.gateway))) return;
  const options = { development: isDevelopment(before) };
  const [tableBefore, nextTable] = [new RouteTable(before.gateway, options), new RouteTable(next.gateway, options)];
  for (const freed of freedHeaders(tableBefore, nextTable)) logger.warn(freed, 'the reload lets clients send a header');
  const { opened, isComplete } = await new Comparison(tableBefore, nextTable).run(clock);
  for (const path of opened.slice(0, maxListedPaths)) logger.warn(path, 'the reload has opened a path');
  const unlisted = opened.length - maxListedPaths;
  if (unlisted > 0) logger.warn({ unlisted }, 'the reload has opened more paths than it lists');
  if (!isComplete) logger.warn('the routes overlap too much to find all paths that the reload has opened');
}

class Comparison {
  readonly #before: RouteTable;
  readonly #next: RouteTable;

  constructor(before: RouteTable, next: RouteTable) {
    this.#before = before;
    this.#next = next;
  }

  async run(clock: Clock): Promise<{ readonly opened: readonly OpenedPath[]; readonly isComplete: boolean }> {
    const opened = new Map<string, OpenedPath>();
    let computedMs = 0;
    let turnStartMs = clock.monotonicMs();
    for (const [route, judge, guard] of this.#pairs()) {
      for (const sample of samplesOf(route, judge.entry, guard)) {
        const elapsedMs = clock.monotonicMs() - turnStartMs;
        if (elapsedMs >= turnMs) {
          computedMs += elapsedMs;
          if (computedMs >= maxComputingMs) return { opened: [...opened.values()], isComplete: false };
          await setImmediate();
          turnStartMs = clock.monotonicMs();
        }
        const lost = this.#lostGuard(route, judge, guard, sample);
        if (lost === undefined) continue;
        const { upstream } = guard;
        const place = { route: route.name, upstream, upstreamPath: formatPattern(sample.pattern), guard: lost.name };
        const { hosts = [], methods = [] } = opened.get(JSON.stringify(place)) ?? {};
        opened.set(JSON.stringify(place), {
          ...place,
          hosts: [...new Set([...hosts, sample.headers.host])],
          methods: [...new Set([...methods, sample.method])],
        });
      }
    }
    return { opened: [...opened.values()], isComplete: true };
  }

  /**
   * Yields the pairs to compare: each route of the new table that has an upstream, with each `Reach` (the upstream
   * paths of a route) that was protected or blocked on that upstream before the reload.
   */
  *#pairs(): Generator<readonly [Route, Judge, Reach]> {
    const reaches = new Set([...this.#before.judges.values()].flatMap(({ entry }) => entry.all));
    const guards = [...reaches].filter((reach) => reach.refuses || isConfidential(reach.route));
    const byUpstream = Map.groupBy(guards, ({ upstream }): string | undefined => upstream);
    for (const [route, judge] of this.#next.judges) {
      for (const guard of byUpstream.get(route.upstream) ?? []) yield [route, judge, guard];
    }
  }

  /** Returns a route whose rules the sample had to pass, and no longer has to. */
  #lostGuard(route: Route, judge: Judge, guard: Reach, sample: Sample): Route | undefined {
    const now = judged(judge, sample);
    if (now === undefined || now.isRefused) return undefined;
    const earlier = this.#byPlainRequest(route, sample) ?? this.#bySameRoute(route, sample);
    if (earlier !== undefined) return lostGuard(earlier, now);

    // The route now leads to this path, and did not before. The route opens nothing if an earlier way to the path
    // demanded no more than this route does.
    const isGuarded =
      guard.protectedMethods.has(sample.method) && guard.appliesAt(sample.headers.host, judge.entry.reach);
    const guardRoute = this.#before.routes.find(({ config }) => config === guard.route);
    if (!isGuarded || guardRoute === undefined) return undefined;
    const own = { isRefused: guard.refuses, checks: [{ route: guardRoute, method: sample.method }] };
    const lost = lostGuard(own, now);
    return lost && !this.#wasOpen(route, sample, now) ? lost : undefined;
  }

  /**
   * Returns what the sample needed before the reload, when sent by its usual URL. Undefined if `route` does not get
   * that request now.
   */
  #byPlainRequest(route: Route, { url, method, headers }: Sample): Access | undefined {
    if (url === undefined) return undefined;
    const now = accessOf(() => this.#next.find({ url, method, headers }));
    if (now?.checks[0]?.route !== route) return undefined;
    const earlier = accessOf(() => this.#before.find({ url, method, headers }));
    const entry = earlier?.checks[0]?.route;
    const isSameResource = entry?.upstream === route.upstream && entry?.targetFor(url) === route.targetFor(url);
    return earlier?.isRefused === true || isSameResource ? earlier : undefined;
  }

  /**
   * Returns what the sample needed on the same route before the reload. That matters for other spellings: the route
   * `/**` gets `/ADMIN`, even though `/admin/**` stands above it.
   */
  #bySameRoute({ name, upstream }: Route, sample: Sample): Access | undefined {
    const route = this.#before.routes.find((one) => one.name === name);
    const judge = route && this.#before.judges.get(route);
    if (route === undefined || judge === undefined || !accepts(route, upstream, sample)) return undefined;
    const isWithin = covers(judge.entry.reach.folded, fold(sample.path));
    return isWithin || sample.url === undefined ? judged(judge, sample) : undefined;
  }

  #wasOpen({ upstream }: Route, sample: Sample, now: Access): boolean {
    return [...this.#before.judges].some(([route, judge]) => {
      if (!accepts(route, upstream, sample) || !judge.entry.reach.opens(sample.path, sample.method)) return false;
      const earlier = judged(judge, sample);
      return earlier !== undefined && lostGuard(earlier, now) === undefined;
    });
  }
}

function accepts(route: Route, upstream: string | undefined, { method, headers }: Sample): boolean {
  return route.config.upstream === upstream && route.methods.has(method) && route.matchesHost(headers.host);
}

/** Returns the checks that the sample has to pass at its upstream path, however the client has spelled the path. */
function judged(judge: Judge, sample: Sample): Access | undefined {
  return accessOf(() => judge.verdictOn(sample, judge.cover([{ path: sample.path, hasClimbed: false }])));
}
