/** A gateway in memory, on simulated time. Like a browser, its `fetch` reuses up to six connections. */
import type { TestContext } from 'node:test';
import { simulateTime } from '@grapevine/test/fixtures/simulated-time.ts';
import { type ConnectOptions, connect } from '../connect.ts';
import { claimsOf } from './token-claims.ts';

interface Connection {
  isSilent?: boolean;
}

interface Request {
  readonly query: string;
  readonly variables: { readonly body?: unknown };
  readonly items?: readonly { readonly body: string }[];
}

type Send = (type: string, payload?: unknown) => void;

/** An unsigned JWT. Each has another `jti`. */
export function jwt(sub: string, claims: object = {}): string {
  const payload = { iss: 'grapevine', sub, scope: 'messages:post', jti: crypto.randomUUID(), ...claims };
  return `e30.${Buffer.from(JSON.stringify(payload)).toString('base64url')}.c2ln`;
}

class Gateway {
  isReachable = true;
  acceptsSockets = true;
  /** Signals that it takes in a second. */
  signalLimit = 50;
  requests = 0;
  /** The connections of `fetch` that have no request. */
  idle: Connection[] = [];
  readonly expired = new Set<string>();
  readonly revoked = new Set<string>();
  /** Such as `ada: Hello`. */
  readonly stored: string[] = [];
  readonly signals: { readonly body: unknown; readonly second: number }[] = [];
  readonly subscribers: (Request & { readonly send: Send })[] = [];
  readonly sockets: Connection[] = [];

  /** From now on, the open connections carry nothing. New ones work. */
  silence(): void {
    for (const connection of [...this.idle, ...this.sockets]) connection.isSilent = true;
  }

  readonly fetch: typeof fetch = async (_url, { headers, body, signal } = {}) => {
    this.requests++;
    if (!this.isReachable) throw new TypeError('Failed to fetch');
    const connection = this.idle.pop() ?? {};
    await new Promise<void>((resolve, reject) => {
      if (!connection.isSilent) resolve();
      signal?.addEventListener('abort', reject);
    });
    if (this.idle.length < 6) this.idle.push(connection);
    const token = new Headers(headers).get('authorization')?.slice('Bearer '.length) ?? '';
    return this.#respond(token, JSON.parse(String(body)));
  };

  /** Returns the errors, if it is refused. */
  takeSignal({ variables: { body } }: Request): unknown {
    const second = Math.floor(Date.now() / 1_000);
    const isOver = this.signals.filter((one) => one.second === second).length >= this.signalLimit;
    if (isOver) return [{ message: 'Too many.', extensions: { code: 'RATE_LIMITED', retryAfter: 1 } }];
    this.signals.push({ body, second });
    return undefined;
  }

  #respond(token: string, request: Request): Response {
    const { items, query } = request;
    if (this.expired.has(token)) return Response.json({ code: 'UNAUTHENTICATED' }, { status: 401 });
    if (this.revoked.has(token)) return Response.json({ code: 'REVOKED' }, { status: 401 });
    for (const { body } of items ?? []) this.stored.push(`${claimsOf(token).subject}: ${body}`);
    if (items) return Response.json({ results: items.map(() => ({ id: '1', heldBy: 1 })), token: 'AQAA' });
    const errors = query.startsWith('mutation') ? this.takeSignal(request) : undefined;
    return Response.json({ errors, data: { messages: { edges: [], pageInfo: {}, consistencyToken: 'AQAA' } } });
  }
}

function socketsOf(gateway: Gateway) {
  return class {
    readyState = 1;
    isSilent = false;
    onopen?: () => void;
    onclose?: () => void;
    onerror?: () => void;
    onmessage?: (event: { readonly data: string }) => void;

    constructor() {
      gateway.sockets.push(this);
      queueMicrotask(() => (gateway.isReachable && gateway.acceptsSockets ? this.onopen?.() : this.onclose?.()));
    }

    send(text: string): void {
      if (this.isSilent) return;
      const { type, id, payload: request } = JSON.parse(text);
      const send: Send = (type, payload) =>
        queueMicrotask(() => this.onmessage?.({ data: JSON.stringify({ id, type, payload }) }));
      if (type === 'connection_init') send('connection_ack');
      if (type === 'ping') send('pong');
      if (type !== 'subscribe') return;
      if (request.query.startsWith('mutation')) {
        const errors = gateway.takeSignal(request);
        send(errors ? 'error' : 'complete', errors);
      } else gateway.subscribers.push({ ...request, send });
    }

    close(): void {
      this.readyState = 3;
    }
  };
}

export function startGateway(context: TestContext) {
  const pass = simulateTime(context);
  const gateway = new Gateway();
  const platform = { url: 'http://gateway.invalid', fetch: gateway.fetch, WebSocket: socketsOf(gateway) };

  /** Returns a client whose `reported` has what `onConnection` was told. */
  function clientWith(options: Partial<ConnectOptions>) {
    const reported: string[] = [];
    const onConnection: ConnectOptions['onConnection'] = (error) => reported.push(error?.code ?? 'online');
    const client = connect({ ...(platform as ConnectOptions), onConnection, ...options });
    context.after(() => client.close());
    return Object.assign(client, { reported });
  }
  return { gateway, clientWith, pass };
}
