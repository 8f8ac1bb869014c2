/** Generates requests without a credential. Most of them are about the routes of their table. */
import { matches, outerPath, outerPattern, upstreamPattern } from '../patterns.ts';
import { changesDepth, isBlock, isProtected, type Route, type RouteTable, usualMethods } from '../route-table.ts';
import { allPaths, files, type Path, sites, textOf } from '../site-map.ts';
import { Dice } from './dice.ts';
import { type Respelling, respellingsFor } from './respellings.ts';
import { depths, origins } from './tables.ts';

/** A request as a well-behaved client means it. */
export interface PlainRequest {
  readonly method: string;
  readonly host: string;
  readonly path: Path;
  readonly destination?: Path;
  readonly depth?: string;
  readonly origin?: string;
}

/** A request as it is sent. */
export interface WrittenRequest {
  readonly method: string;
  readonly target: string;
  readonly headers: Readonly<Record<string, string>> & { readonly host: string };
  readonly body?: string;
}

/** A way to a path of the upstream that begins in a public route, and leaves it by dot segments. */
export interface Detour {
  /** An outer path of the public route. */
  readonly from: Path;
  /** The number of segments that `from` has at the upstream. */
  readonly depth: number;
  readonly to: Path;
}

export interface TestRequest {
  readonly plain: PlainRequest;
  readonly detour: Detour;
  /** Each has a seed of its own, so that the others stay the same when one is left out. */
  readonly respellings: readonly { readonly respelling: Respelling; readonly seed: number }[];
}

const anyMethod = [...usualMethods, 'PROPFIND', 'MKCOL', 'COPY', 'MOVE'];

export function generateRequest(dice: Dice, { routes, cors }: RouteTable): TestRequest {
  const open = routes.filter((route) => !isProtected(route));
  const strict = routes.filter((route) => isProtected(route) || route.ipAccess !== undefined);
  const entrance = dice.pick(open.length > 0 && dice.chance(0.9) ? open : routes);
  const goal = strict.length > 0 && dice.chance(0.7) ? dice.pick(strict) : entrance;
  const isListing = routes.some(changesDepth) && dice.chance(0.7);
  const method = isListing ? 'PROPFIND' : generateMethod(dice, entrance);
  const hasDestination = method === 'COPY' || method === 'MOVE';
  const choices = hasDestination && dice.chance(0.8) ? files : allPaths;
  const [member, harmless] = [pathWithin(dice, goal, choices), pathWithin(dice, entrance, choices)];
  // A listing also reaches a resource through each of the folders above it.
  const wanted = isListing ? member.slice(0, dice.pick([0, 1, 1, 1, 2, member.length])) : member;
  const [source, destination] = hasDestination && dice.chance(0.5) ? [harmless, wanted] : [wanted, harmless];
  const plain: PlainRequest = {
    method,
    host: dice.pick(dice.pick([goal, goal, entrance]).hosts ?? sites),
    path: dice.chance(0.9) ? pathThrough(entrance, source) : pathThrough(goal, source),
    ...(hasDestination && { destination: dice.chance(0.5) ? destination : pathThrough(entrance, destination) }),
    ...(method === 'PROPFIND' && (isListing ? generateDepth(dice) : { depth: '0' })),
    ...(dice.chance((entrance.cors ?? cors) === undefined ? 0.2 : 0.9) && { origin: dice.pick(origins) }),
  };
  const candidates = respellingsFor(plain, {
    missesEntrance: !matches(outerPattern(entrance), plain.path),
    matchesBoth: goal !== entrance && [goal, entrance].every((route) => matches(outerPattern(route), plain.path)),
    isForOneSite: goal.hosts !== undefined,
    isListing,
    hasForwardAuth: routes.some(({ forwardAuth }) => forwardAuth !== undefined),
  });
  const respellings = Array.from({ length: dice.pick([0, 0, 1, 1, 1, 1, 2, 2]) }, () => ({
    respelling: dice.pick(candidates),
    seed: dice.seed(),
  }));
  const detour = { from: pathThrough(entrance, harmless), depth: harmless.length, to: wanted };
  return { plain, detour, respellings };
}

export function write({ plain, detour, respellings }: TestRequest): WrittenRequest {
  const { method, host, path, destination, depth, origin } = plain;
  const headers = {
    host,
    ...(destination !== undefined && { destination: textOf(destination) }),
    ...(origin !== undefined && { origin }),
    ...(depth !== undefined && { depth }),
  };
  let request: WrittenRequest = { method, target: textOf(path), headers };
  for (const { respelling, seed } of respellings) request = respelling.apply(request, new Dice(seed), detour);
  return request;
}

function generateMethod(dice: Dice, { methods = usualMethods }: Route): string {
  if (dice.chance(0.1)) return dice.pick(anyMethod);
  const withDestination = methods.filter((method) => method === 'COPY' || method === 'MOVE');
  if (withDestination.length > 0 && dice.chance(0.4)) return dice.pick(withDestination);
  if (methods.includes('GET') && dice.chance(0.55)) return dice.chance(0.85) ? 'GET' : 'HEAD';
  return dice.pick(methods);
}

/** Most listings ask for a limited depth, because the gateway trusts that. */
function generateDepth(dice: Dice): Pick<PlainRequest, 'depth'> {
  return dice.chance(0.9) ? { depth: dice.pick(['0', '1', ...depths]) } : {};
}

/** Returns a path of the upstream that the route is about, if there is one. */
function pathWithin(dice: Dice, route: Route, choices: readonly Path[]): Path {
  const patterns = [upstreamPattern(route)];
  // The first segment of a block may be one that another route rewrites.
  if (isBlock(route)) patterns.push({ ...outerPattern(route), segments: outerPattern(route).segments.slice(1) });
  for (const pattern of patterns) {
    for (const paths of [choices, allPaths]) {
      const within = paths.filter((path) => matches(pattern, path));
      if (within.length > 0) return dice.pick(within);
    }
  }
  return dice.pick(choices);
}

/** Returns the outer path for `path` if it begins like the route's paths, even if it is too long. Otherwise `path`. */
function pathThrough(route: Route, path: Path): Path {
  return matches({ ...upstreamPattern(route), isOpen: true }, path) ? outerPath(route, path) : path;
}
