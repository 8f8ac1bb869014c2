/** Changes to a plain request that some server may read differently from the gateway. */
import { forgedUser, userHeader } from '../auth-service.ts';
import { sites, textOf } from '../site-map.ts';
import type { Dice } from './dice.ts';
import { encodedSlashes, otherSlashes, parentSegments, pathSpellings } from './path-spellings.ts';
import type { Detour, PlainRequest, WrittenRequest } from './requests.ts';
import { origins } from './tables.ts';

export interface Respelling {
  readonly name: string;
  apply(request: WrittenRequest, dice: Dice, detour: Detour): WrittenRequest;
}

const ofPath = Object.entries(pathSpellings).map(
  ([name, spell]): Respelling => ({
    name,
    apply: (request, dice) => ({ ...request, target: keepAbsolute(spell(request.target, dice), request.target) }),
  }),
);

const detour: Respelling = {
  name: 'detour',
  apply: (request, dice, way) => ({ ...request, target: detourText(way, dice) }),
};

const oddHost: Respelling = {
  name: 'odd Host',
  apply(request, dice) {
    const { host } = request.headers;
    const ports = [':80', ':', ':x', ':80x', ':80:80', ':-1', ':99999', ':80.'];
    const ends = dice.chance(0.6) ? ports : ['.', '.:80', '..', ' x', ',x', '/x', '@x'];
    const others = [host.toUpperCase(), `[${host}]`, `x@${host}`, `.${host}`, host.replace('.', '%2e'), ''];
    return withHeaders(request, { host: dice.chance(0.75) ? host + dice.pick(ends) : dice.pick(others) });
  },
};

const absoluteTarget: Respelling = {
  name: 'URL as the target',
  apply(request, dice) {
    if (!request.target.startsWith('/')) return request;
    const target = `http://${request.headers.host.replaceAll(' ', '')}${request.target}`;
    return withHeaders({ ...request, target }, { host: dice.pick(sites) });
  },
};

const claimingHeader: Respelling = {
  name: 'header that claims a host or path',
  apply(request, dice, { to }) {
    const [host, path] = [dice.pick(sites), textOf(to)];
    const claims = [
      { 'x-forwarded-host': host },
      { forwarded: `host=${host}` },
      { 'x-original-url': path },
      { 'x-rewrite-url': path },
      { 'x-forwarded-prefix': path },
    ];
    return withHeaders(request, dice.pick(claims));
  },
};

const scriptName: Respelling = {
  name: 'prefix that a header removes',
  apply: (request, dice) =>
    withHeaders(
      { ...request, target: `/app${request.target}` },
      { [dice.pick(['script_name', 'x-script-name'])]: '/app' },
    ),
};

const methodOverride: Respelling = {
  name: 'method override',
  apply(request, dice) {
    const name = dice.pick(['x-http-method-override', 'x-http-method-override', 'x-http-method', 'x-method-override']);
    const method = dice.pick(['GET', 'PUT', 'DELETE']);
    return withHeaders(
      { ...request, method: 'POST' },
      { [spellHeader(name, dice)]: dice.chance(0.8) ? method : method.toLowerCase() },
    );
  },
};

const forgedHeader: Respelling = {
  name: 'header that claims a user',
  apply: (request, dice) => withHeaders(request, { [spellHeader(userHeader, dice)]: forgedUser }),
};

/** The servers have no WebSockets, so they serve the resource if such a request reaches them. */
const upgrade: Respelling = {
  name: 'WebSocket',
  apply: (request) => withHeaders({ ...request, method: 'GET' }, { connection: 'upgrade', upgrade: 'websocket' }),
};

/** A server that does not read this body takes it for the next request on the connection. */
const requestAsBody: Respelling = {
  name: 'request as the body',
  apply(request, dice, { to }) {
    const body = `GET ${textOf(to)} HTTP/1.1\r\nhost: ${dice.pick(sites)}\r\n\r\n`;
    return withHeaders({ ...request, body }, { 'content-length': String(Buffer.byteLength(body)) });
  },
};

/** A handshake cannot ask the server to close the connection. Chance would seldom combine these two. */
const upgradeWithBody: Respelling = {
  name: 'WebSocket with a request as the body',
  apply: (request, dice, way) => requestAsBody.apply(upgrade.apply(request, dice, way), dice, way),
};

/** A proxy removes the headers that `Connection` names, so the server does not get what the gateway has read. */
const hopByHopHeader: Respelling = {
  name: 'header that Connection names',
  apply: (request, dice) => withHeaders(request, { connection: dice.pick(Object.keys(request.headers)) }),
};

const preflight: Respelling = {
  name: 'preflight',
  apply: (request, dice) =>
    withHeaders(
      // Only OPTIONS makes a preflight request. With other methods, the headers must open nothing.
      { ...request, method: dice.chance(0.7) ? 'OPTIONS' : request.method },
      { origin: dice.pick(origins), 'access-control-request-method': request.method },
    ),
};

const destinationUrl: Respelling = {
  name: 'Destination as a URL',
  apply(request, dice) {
    const host = dice.chance(0.7) ? request.headers.host : dice.pick(sites);
    const beginning = dice.pick(['http://', 'http://', 'http://', 'https://', 'HTTP://', '//', 'http://x@']);
    const end = dice.pick(['', '', '', ':80', '.']);
    return withHeaders(request, { destination: beginning + host + end + request.headers['destination'] });
  },
};

const destinationSpelling: Respelling = {
  name: 'respelled Destination',
  apply(request, dice, way) {
    const { destination = '' } = request.headers;
    if (dice.chance(0.1)) return withHeaders(request, { destination: destination.slice(1) });
    if (dice.chance(0.25)) return withHeaders(request, { destination: detourText(way, dice) });
    return withHeaders(request, { destination: dice.pick(Object.values(pathSpellings))(destination, dice) });
  },
};

const named = (name: string): Respelling[] => ofPath.filter((one) => one.name === name);
const times = (count: number, respellings: readonly Respelling[]): Respelling[] =>
  Array.from({ length: count }, () => respellings).flat();

const forAll = [...ofPath, ...[detour, oddHost, absoluteTarget, claimingHeader, scriptName, methodOverride, preflight]];

/** What makes some respellings more likely to matter than others. */
export interface Circumstances {
  /** The plain path does not match the public route that the request was made for. */
  readonly missesEntrance: boolean;
  /** The plain path matches a stricter route too, which another spelling may miss. */
  readonly matchesBoth: boolean;
  /** The request is about a route that names hosts. */
  readonly isForOneSite: boolean;
  /** The request lists a folder, so its `Depth` decides what it reaches. */
  readonly isListing: boolean;
  /** A route of the table has `forwardAuth`. */
  readonly hasForwardAuth: boolean;
}

/** Returns the respellings to pick from. Those that should be picked more often are listed several times. */
export function respellingsFor({ destination }: PlainRequest, circumstances: Circumstances): readonly Respelling[] {
  return [
    ...forAll,
    ...times(2, [requestAsBody, upgradeWithBody]),
    ...times(circumstances.missesEntrance ? 12 : 0, [...named('encoded slash'), detour]),
    ...times(circumstances.matchesBoth ? 1 : 0, [
      ...ofPath,
      ...times(8, named('upper case')),
      ...times(8, named('look-alike letter')),
      ...times(3, named('encoded end of the path')),
    ]),
    ...times(circumstances.isForOneSite ? 14 : 0, [oddHost]),
    ...times(circumstances.hasForwardAuth ? 8 : 1, [forgedHeader, upgrade]),
    ...times(destination === undefined ? 0 : 8, [destinationUrl, destinationSpelling]),
    ...times(circumstances.isListing ? 8 : 0, [hopByHopHeader]),
  ];
}

function spellHeader(name: string, dice: Dice): string {
  const spelled = dice.chance(0.4) ? name : name.replaceAll('-', () => dice.pick([...'-___.~']));
  return dice.chance(0.3) ? spelled.toUpperCase() : spelled;
}

function detourText({ from, depth, to }: Detour, dice: Dice): string {
  const slash = dice.pick(dice.chance(0.8) ? ['/', ...encodedSlashes] : otherSlashes);
  const parent = dice.pick(parentSegments);
  return [textOf(from), ...Array.from({ length: depth }, () => parent), ...to].join(slash);
}

/** A target without its first slash is no request at all. */
function keepAbsolute(changed: string, original: string): string {
  return changed.startsWith('/') ? changed : original;
}

function withHeaders(request: WrittenRequest, headers: Readonly<Record<string, string | undefined>>): WrittenRequest {
  return { ...request, headers: Object.assign({}, request.headers, headers) };
}
