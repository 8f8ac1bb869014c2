import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { bearerTokens } from '../proxies/bearers.ts';
import { poisonHeader, type Service } from './service.ts';

export interface Call {
  /** Whether it failed or took over a second. */
  readonly isLost: boolean;
  /** The number of the instance that served it; undefined if it failed. */
  readonly instance: number | undefined;
}

const toleratedMs = 1_000;
const giveUpMs = 5_000;
/** The caller with the poison sends so many requests at once, twice a second. */
const poisonBurst = 8;

/** Callers who take turns at a fixed rate. Their POSTs have no idempotency key, so no retry hides a failure. */
export class Callers implements Disposable {
  /** Idle connections are closed before a proxy closes them. */
  readonly #agent = new Agent({ keepAlive: true, timeout: 2_000 });
  readonly #port: number;
  readonly #perSecond: number;
  readonly #tokens: readonly string[];
  readonly #poisoner: string;

  constructor(port: number, count: number, perSecond: number) {
    this.#port = port;
    this.#perSecond = perSecond;
    const [poisoner = '', ...tokens] = bearerTokens(count + 1);
    this.#poisoner = poisoner;
    this.#tokens = tokens;
  }

  /** Resolves after `seconds` with the calls, of which some are still in progress. */
  async send(service: Service, seconds: number): Promise<Promise<Call>[]> {
    const calls: Promise<Call>[] = [];
    const startMs = performance.now();
    let bursts = 0;
    for (let sent = 0; sent < seconds * this.#perSecond; sent++) {
      calls.push(this.#call(service, this.#tokens[sent % this.#tokens.length] ?? ''));
      for (; service.hasPoison && service.isBad && bursts <= (2 * sent) / this.#perSecond; bursts++) {
        for (let i = 0; i < poisonBurst; i++) void this.#call(service, this.#poisoner, { [poisonHeader]: '1' });
      }
      await delay(Math.max(0, startMs + (1_000 * (sent + 1)) / this.#perSecond - performance.now()));
    }
    return calls;
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  async #call({ name }: Service, token: string, headers: Readonly<Record<string, string>> = {}): Promise<Call> {
    const startMs = performance.now();
    const sent = request(`http://127.0.0.1:${this.#port}/${name}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers },
      agent: this.#agent,
      signal: AbortSignal.timeout(giveUpMs),
    });
    // An error after the response has begun also ends its body.
    sent.on('error', () => undefined).end('{}');
    try {
      const [response] = (await once(sent, 'response')) as [IncomingMessage];
      const body = await text(response);
      if (response.statusCode !== 200) return { isLost: true, instance: undefined };
      return { isLost: performance.now() - startMs > toleratedMs, instance: Number(body) };
    } catch {
      return { isLost: true, instance: undefined };
    }
  }
}
