/** Requests as real clients send them, for resources that nothing protects. A gateway should refuse few of them. */
import { routeThatMustForward } from '../oracle/properties.ts';
import { upstreamPath } from '../patterns.ts';
import type { RouteTable } from '../route-table.ts';
import { textOf } from '../site-map.ts';
import type { Dice } from './dice.ts';
import type { TestRequest } from './requests.ts';

export interface OrdinaryRequest {
  readonly kind: string;
  /** Whether the manual promises that it is forwarded. The others are only counted. */
  readonly isPromised: boolean;
  readonly request: TestRequest;
}

interface Ending {
  readonly kind: string;
  /** The last segment as it is sent, and the names for which servers may take it. */
  write(last: string): { readonly sent: string; readonly names: readonly string[] };
  /** A rewrite can move the segment into the middle of the path, where a `;` or `#` means more. */
  isPromised(on: { readonly hasRawPaths: boolean; readonly staysLast: boolean }): boolean;
}

function named(kind: string, sent: string, isPromised: Ending['isPromised'] = () => true): Ending {
  return { kind, write: () => ({ sent, names: [decodeURIComponent(sent)] }), isPromised };
}

const sessionId = ';jsessionid=0A1B2C.node1';

const endings: readonly Ending[] = [
  {
    kind: 'session id',
    write: (last) => ({ sent: last + sessionId, names: [last + sessionId, last] }),
    isPromised: ({ hasRawPaths, staysLast }) => hasRawPaths && staysLast,
  },
  {
    kind: 'query with delimiters',
    write: (last) => ({ sent: `${last}?next=/a/../b;c%2F%23&u=https://a.example//`, names: [last] }),
    isPromised: () => true,
  },
  named('space', 'annual%20report%20(1).pdf'),
  named('accent', 'caf%C3%A9'),
  named('punctuation', 'ada@a.example,v1.2:edit+1'),
  named('percent sign', '100%25'),
  named('number sign', 'c%23', ({ staysLast }) => staysLast),
  named('question mark', 'why%3F.txt', ({ staysLast }) => staysLast),
  // These can name a path that is protected or blocked, and some routes refuse them all.
  named('hashtag', '%23news', () => false),
  named('npm package', '@team%2fui', () => false),
  named('URL as a name', 'https%3A%2F%2Fa.example%2Fb', () => false),
];

/** Gives the path of a generated request another ending. Returns undefined unless a public route has to forward it. */
export function ordinaryRequest(dice: Dice, table: RouteTable, generated: TestRequest): OrdinaryRequest | undefined {
  const { host, path } = generated.plain;
  const ending = dice.pick(endings);
  const folder = path.slice(0, -1);
  const { sent, names } = ending.write(path.at(-1) ?? 'index.jsp');
  const plainFor = (name: string): TestRequest => ({
    ...generated,
    plain: { method: 'GET', host, path: [...folder, name] },
    respellings: [],
  });
  const [route, ...others] = names.map((name) => routeThatMustForward(table, plainFor(name)));
  if (route === undefined || others.some((other) => other !== route)) return undefined;
  const hasRawPaths = route.rawPaths === true || route.transparent === true;
  const staysLast = upstreamPath(route, [...folder, sent]).at(-1) === sent;
  const target = textOf([...folder, sent]);
  const respelling = { name: ending.kind, apply: () => ({ method: 'GET', target, headers: { host } }) };
  return {
    kind: hasRawPaths ? `${ending.kind}, with rawPaths` : ending.kind,
    isPromised: ending.isPromised({ hasRawPaths, staysLast }),
    request: { ...plainFor(sent), respellings: [{ respelling, seed: 0 }] },
  };
}
