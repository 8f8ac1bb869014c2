import assert from 'node:assert/strict';
import type { OutgoingHttpHeaders } from 'node:http';
import { ask } from '../../support/ask.ts';
import type { RunningGateway } from '../../support/running-gateway.ts';

/** The upstream's response. It gets a `Date` by the gateway's clock, unless the case sets its own, or null for none. */
export interface CaseResponse {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string | null>> | ((now: Date) => Readonly<Record<string, string | null>>);
  readonly body?: string;
  /** Breaks the connection off inside the body. */
  readonly breaksOff?: boolean;
}

/** One request of a case, with the expected result. */
export interface CaseRequest {
  /** Seconds that pass before it. */
  readonly after?: number;
  readonly method?: string;
  /** Appended to the path of the case. */
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>> | ((now: Date) => Readonly<Record<string, string>>);
  readonly body?: string;
  /** The caller; the default one when absent. */
  readonly as?: string;
  /** The upstream's response, if it gets the request; 200 with a new body when absent. */
  readonly upstream?: CaseResponse;
  /**
   * `new`: the upstream's current response. `cached`: an earlier one, without a request to the upstream. `validated`:
   * an earlier one, after a conditional request. `stale`: an earlier one, although a request was sent and failed.
   */
  readonly expect: 'new' | 'cached' | 'validated' | 'stale';
  /** 200 when absent. */
  readonly status?: number;
  /** Headers of the client's response; undefined means absent. */
  readonly has?: Readonly<Record<string, string | RegExp | undefined>>;
  /** Headers of the upstream's request; undefined means absent. */
  readonly upstreamSees?: Readonly<Record<string, string | undefined>>;
}

/** A rule of HTTP caching. */
export interface CacheCase {
  /** Its source: a section of RFC 9111 unless another RFC is named. */
  readonly section: string;
  readonly rule: string;
  readonly requests: readonly CaseRequest[];
}

/** A response that is fresh for this many seconds. */
export const freshFor = (seconds: number, headers: Readonly<Record<string, string>> = {}): CaseResponse => ({
  headers: { 'cache-control': `max-age=${seconds}`, ...headers },
});
/** A response with these headers. */
export const withHeaders = (headers: Readonly<Record<string, string | null>>): CaseResponse => ({ headers });
export const notModified: CaseResponse = { status: 304, body: '' };
export const later = (now: Date, seconds: number): string => new Date(now.getTime() + seconds * 1_000).toUTCString();

/** Runs a case against a gateway whose routes under `/open/` (public) and `/closed/` (authenticated) have a cache. */
export async function play(gateway: RunningGateway, name: string, { requests }: CacheCase): Promise<void> {
  let kept = '';
  for (const [index, turn] of requests.entries()) {
    gateway.clock.advance((turn.after ?? 0) * 1_000);
    const now = new Date(gateway.clock.wallMs());
    const body = turn.upstream?.body ?? `${name}, answer ${index}`;
    respondWith(gateway, turn.upstream ?? {}, body, now);
    const before = gateway.web.started();
    const token = turn.as === undefined ? {} : { authorization: `Bearer ${await gateway.token({ subject: turn.as })}` };
    const headers = typeof turn.headers === 'function' ? turn.headers(now) : turn.headers;
    const address = `${gateway.url}${turn.as === undefined ? '/open/' : '/closed/'}${name}${turn.query ?? ''}`;
    const { method = 'GET' } = turn;
    const question = { method, headers: { ...token, ...headers } };
    const told = await ask(address, turn.body === undefined ? question : { ...question, body: turn.body });
    const asked = gateway.web.started() - before;
    const place = `turn ${index}: ${told.headers['cache-status']}`;
    assert.equal(asked > 0, turn.expect !== 'cached', `${place}: the upstream was asked ${asked} times`);
    assert.equal(told.status, turn.status ?? 200, `${place}: the status`);
    if (turn.expect === 'validated') {
      const seen = gateway.web.received.at(-1)?.headers ?? {};
      assert.ok(seen['if-none-match'] ?? seen['if-modified-since'], `${place}: asked without conditions`);
    }
    const hasBody = method !== 'HEAD' && told.status !== 304 && told.status !== 504;
    if (hasBody && turn.upstream?.breaksOff !== true)
      assert.equal(told.body, turn.expect === 'new' ? body : kept, `${place}: the body`);
    else if (!hasBody && told.status !== 504) assert.equal(told.body, '', `${place}: a body`);
    if (turn.expect === 'new' && method === 'GET' && told.status < 500 && told.status !== 304) kept = body;
    for (const [header, expected] of Object.entries(turn.has ?? {})) {
      const found = told.headers[header];
      if (expected instanceof RegExp) assert.match(String(found), expected, `${place}: ${header}`);
      else assert.equal(found, expected, `${place}: ${header}`);
    }
    for (const [header, expected] of Object.entries(turn.upstreamSees ?? {})) {
      assert.equal(gateway.web.received.at(-1)?.headers[header], expected, `${place}: the upstream's ${header}`);
    }
  }
}

function respondWith(gateway: RunningGateway, planned: CaseResponse, body: string, now: Date): void {
  const own = typeof planned.headers === 'function' ? planned.headers(now) : (planned.headers ?? {});
  const headers: OutgoingHttpHeaders = {};
  for (const [name, value] of Object.entries({ date: now.toUTCString(), ...own })) {
    if (value !== null) headers[name] = value;
  }
  gateway.web.respondWith((request, response) => {
    response.sendDate = false;
    request.resume().once('end', () => {
      if (planned.breaksOff === true) {
        response.writeHead(200, { ...headers, 'content-length': String(body.length + 100) });
        response.write(body, () => response.destroy());
        return;
      }
      const status = planned.status ?? 200;
      const length = status === 304 || status === 204 ? {} : { 'content-length': String(Buffer.byteLength(body)) };
      response.writeHead(status, { ...length, ...headers });
      response.end(request.method === 'HEAD' || status === 304 || status === 204 ? undefined : body);
    });
  });
}
