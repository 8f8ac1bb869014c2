/** Generates route tables such as operators write. */
import { userHeader } from '../auth-service.ts';
import { covers, fixedBeginning, isParameter, outerPattern, type Pattern } from '../patterns.ts';
import { type Cors, type HeaderRules, ownNetwork, type Route, type RouteTable, usualMethods } from '../route-table.ts';
import { allPaths, namedSites, type Path, sections, textOf } from '../site-map.ts';
import type { Dice } from './dice.ts';

export const origins = ['https://app.example', 'https://other.example'];
export const depths = ['0', '1', 'infinity'];

const otherNetwork = '192.0.2.0/24';
const parameters = ['{section}', '{id}', '{document}'];
/** Beginnings of outer paths. Some of them are also names at the upstream. */
const aliases = ['v1', 'v1', 'u', 'u', ...sections];
const webDavMethods = ['PROPFIND', 'MKCOL', 'COPY', 'MOVE'];
const allMethods = [...usualMethods, ...webDavMethods];
const methodLists = [
  ['GET'],
  ['GET', 'POST'],
  ['POST', 'PUT', 'DELETE'],
  ['DELETE'],
  ['GET', 'PUT', 'COPY', 'MOVE'],
  ['GET', 'PUT', 'DELETE', ...webDavMethods],
  allMethods,
];
/** The gateway judges a request by its `Depth`, so these rules make the server get another request than was sent. */
const depthRules: readonly HeaderRules[] = [{ remove: ['depth'] }, ...depths.map((depth) => ({ set: { depth } }))];

type Kind = 'public' | 'office' | 'scope' | 'members' | 'other addresses' | 'block';
/** `office` is public, with an address list that includes the test. `members` refuses it by forward auth. */
const strictKinds: readonly Kind[] = [
  'scope',
  'scope',
  'scope',
  'members',
  'members',
  'other addresses',
  'block',
  'block',
  'office',
];

/** How often the routes of one table use each option. Real tables use a few options often, and the others never. */
interface Habits {
  /** What public routes are mostly for: one item such as `/users/{id}`, all paths, or nothing in particular. */
  readonly publicPaths: 'item' | 'all' | 'any';
  readonly rewrite: number;
  readonly hosts: number;
  readonly keepHost: number;
  readonly methods: number;
  readonly cors: number;
  readonly transparent: number;
  readonly cache: number;
  /** Whether the public routes forward WebDAV, and some routes have rules for `Depth`. */
  readonly isFileServer: boolean;
  /** Most routes are about this path, its folders or what lies below it. */
  readonly focus: Path;
}

export function generateTable(dice: Dice, isFileServer: boolean): RouteTable {
  const hosts = dice.pick([0, 0, 0.5]);
  const habits: Habits = {
    publicPaths: isFileServer ? 'all' : dice.pick(['item', 'all', 'any'] as const),
    rewrite: dice.pick([0, 0, 0.2, 0.6]),
    hosts,
    keepHost: dice.pick(hosts > 0 ? [0, 0.5, 1, 1] : [0, 0, 0, 0.5]),
    methods: dice.pick([0, 0.4, 0.8]),
    cors: dice.pick([0, 0.9]),
    transparent: dice.pick([0, 0, 0.7]),
    cache: dice.pick([0, 0, 0.8]),
    isFileServer,
    focus: dice.pick(allPaths.filter((path) => path.length === parameters.length)),
  };
  const kinds: Kind[] = ['public', habits.cors > 0 && dice.chance(0.5) ? 'office' : dice.pick(strictKinds)];
  for (let more = dice.below(4); more > 0; more--) kinds.push(dice.chance(0.5) ? 'public' : dice.pick(strictKinds));
  const routes: Route[] = [];
  for (const [index, kind] of kinds.entries()) insert(routes, generateRoute(dice, `r${index}`, kind, habits), dice);
  if (isFileServer) insert(routes, generateFolder(dice, habits), dice);
  if (habits.keepHost > 0 && hosts > 0 && dice.chance(0.5)) routes.unshift(generateDemo(dice, habits));
  return { routes, ...(dice.chance(habits.cors / 3) && { cors: generateCors(dice) }) };
}

/** Returns a public route for one host that drops `Host`. It must open nothing on the sites that other routes name. */
function generateDemo(dice: Dice, { focus }: Habits): Route {
  const path = patternText({ segments: focus.slice(0, 1 + dice.below(2)), isOpen: true });
  return { name: 'demo', path, scopes: 'public', hosts: [dice.pick(namedSites)] };
}

/** Returns a public route for a folder that forwards no PROPFIND. As a guard, it changes what other routes forward. */
function generateFolder(dice: Dice, { focus }: Habits): Route {
  const path = patternText({ segments: focus.slice(0, 1), isOpen: true });
  return { name: 'folder', path, scopes: 'public', requestHeaders: dice.pick(depthRules) };
}

/** Puts the route anywhere, but seldom where it hides or is hidden, because the configuration may refuse that. */
function insert(routes: Route[], route: Route, dice: Dice): void {
  const hides = (first: Route, second: Route): boolean =>
    covers(outerPattern(first), outerPattern(second)) && (first.hosts === undefined || second.hosts !== undefined);
  const places = Array.from({ length: routes.length + 1 }, (_, place) => place);
  const sensible = places.filter((place) =>
    routes.every((other, index) => (index < place ? !hides(other, route) : !hides(route, other))),
  );
  // A route for which there is no such place mostly repeats another one.
  if (sensible.length === 0 && routes.length >= 2 && dice.chance(0.7)) return;
  routes.splice(dice.pick(sensible.length > 0 && dice.chance(0.9) ? sensible : places), 0, route);
}

function generateRoute(dice: Dice, name: string, kind: Kind, habits: Habits): Route {
  const hasHosts = dice.chance(kind === 'public' ? habits.hosts / 2 : habits.hosts * 1.5);
  const usual = kind === 'public' && dice.chance(0.75) ? usualPublicPattern(habits) : undefined;
  const pattern = usual ?? generatePattern(dice, habits.focus, hasHosts ? 0.4 : 0.15);
  const route: Route = {
    name,
    path: patternText(pattern),
    scopes: kind === 'scope' ? dice.pick(['authenticated', 'shop:admin']) : 'public',
    ...(hasHosts && { hosts: dice.chance(0.85) ? [dice.pick(namedSites)] : namedSites }),
    ...(dice.chance(kind === 'public' ? habits.methods : habits.methods / 2) && { methods: dice.pick(methodLists) }),
  };
  if (kind === 'block') return { ...route, respond: { status: dice.pick([403, 404]) }, ...blockedAlias(dice, pattern) };
  const canLeaveCors = route.methods?.includes('OPTIONS') ?? true;
  const cache = dice.chance(habits.cache);
  const copyHeaders = cache ? [] : [userHeader];
  const forwarding: Route = {
    ...route,
    ...(dice.chance(habits.rewrite) && generateRewrite(dice, pattern)),
    ...generateForwarding(dice, habits),
    ...(habits.isFileServer && kind === 'public' && { methods: allMethods }),
    ...(kind === 'office' && { ipAccess: dice.pick([{ allow: [ownNetwork] }, { deny: [otherNetwork] }]) }),
    ...(kind === 'other addresses' && { ipAccess: dice.pick([{ allow: [otherNetwork] }, { deny: [ownNetwork] }]) }),
    ...(dice.chance(kind === 'public' ? habits.cors : habits.cors / 3) && {
      cors: canLeaveCors && dice.chance(0.15) ? 'upstream' : generateCors(dice),
    }),
    ...(dice.chance(0.08) && { rawPaths: true }),
    ...(dice.chance(0.5) && { webSockets: true }),
    ...(dice.chance(0.15) && { forwardAuth: { path: '/everyone', copyHeaders } }),
    ...(kind === 'members' && { forwardAuth: { path: '/members', copyHeaders } }),
  };
  if (cache) return { ...forwarding, cache };
  return dice.chance(habits.transparent) ? asTransparent(forwarding) : forwarding;
}

function asTransparent(route: Route): Route {
  const { methods = allMethods, scopes, engine, requestHeaders } = route;
  return {
    transparent: true,
    methods,
    ...(engine === undefined && requestHeaders?.set?.host === undefined && { keepHeaders: ['host'] }),
    ...(scopes === 'public' && methods.includes('OPTIONS') && { cors: 'upstream' }),
    ...route,
  };
}

function usualPublicPattern({ publicPaths, focus }: Habits): Pattern | undefined {
  if (publicPaths === 'item') return { segments: [...focus.slice(0, 1), '{id}'], isOpen: false };
  return publicPaths === 'all' ? { segments: [], isOpen: true } : undefined;
}

function generatePattern(dice: Dice, focus: Path, catchAllChance: number): Pattern {
  if (dice.chance(catchAllChance)) return { segments: [], isOpen: true };
  const path = dice.chance(0.7) ? focus.slice(0, 1 + dice.below(focus.length)) : dice.pick(allPaths);
  const parameterChances = [0.08, 0.5, 0.15];
  const segments = path.map((segment, index) =>
    dice.chance(parameterChances[index] ?? 0) ? (parameters[index] ?? segment) : segment,
  );
  return { segments, isOpen: dice.chance([0, 0.85, 0.35, 0.15][path.length] ?? 0) };
}

/** Returns an outer path for the upstream's `pattern`, and the rewrite that leads there. */
function generateRewrite(dice: Dice, pattern: Pattern): Pick<Route, 'path' | 'rewrite'> {
  const { segments, isOpen } = pattern;
  const below = (rest: Path): string => patternText({ segments: [dice.pick(aliases), ...rest], isOpen });
  if (segments.some(isParameter) && dice.chance(0.6)) {
    return { path: below(segments.filter(isParameter)), rewrite: textOf(segments) };
  }
  const beginning = fixedBeginning(pattern);
  return { path: below(segments.slice(beginning.length)), rewrite: textOf(beginning) };
}

/** Some blocks lie below an outer path that other routes may rewrite. */
function blockedAlias(dice: Dice, { segments, isOpen }: Pattern): Partial<Route> {
  if (!dice.chance(0.2)) return {};
  return { path: patternText({ segments: [dice.pick(aliases), ...segments.slice(dice.below(2))], isOpen }) };
}

function generateForwarding(dice: Dice, habits: Habits): Partial<Route> {
  const rules = habits.isFileServer && dice.chance(0.4) ? dice.pick(depthRules) : undefined;
  const options = rules && { requestHeaders: rules };
  if (dice.chance(habits.keepHost)) return { ...options, keepHeaders: ['host'] };
  if (dice.chance(habits.hosts / 3)) {
    return { requestHeaders: { ...rules, set: { ...rules?.set, host: dice.pick(namedSites) } } };
  }
  return { ...options, ...(dice.chance(0.3) && { engine: 'dispatch' }) };
}

function generateCors(dice: Dice): Cors {
  return { origins: dice.chance(0.5) ? ['*'] : [dice.pick(origins)] };
}

function patternText({ segments, isOpen }: Pattern): string {
  return textOf(isOpen ? [...segments, '**'] : segments);
}
