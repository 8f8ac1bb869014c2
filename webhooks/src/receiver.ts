import { Agent, type IncomingMessage, type OutgoingHttpHeaders, request } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import type { EndpointConfig } from '@grapevine/shared/config/schema.ts';
import { connectionError } from '@grapevine/shared/http/connection-error.ts';
import { checkedLookup } from '@grapevine/shared/http/forbidden-target.ts';
import { release } from '@grapevine/shared/release.ts';
import type { Failure } from './endpoint-breaker.ts';
import { retryAfterMs } from './retry-after.ts';
import { signatureHeaders } from './signature.ts';
import type { TargetRules } from './target-rules.ts';

/** A message to send. */
export interface Webhook {
  readonly id: string;
  readonly topic: string;
  readonly text: string;
  readonly contentType: string;
}

export type Outcome =
  | { readonly kind: 'delivered' }
  /** The receiver wants no more webhooks. */
  | { readonly kind: 'gone' }
  | ({ readonly kind: 'failed'; readonly reason: string } & Failure);

/** Shorter than the 5 s after which many servers close idle connections: a request on a closing connection is lost. */
const idleSocketMs = 4_000;
/** More of a response is not read, and its connection is closed. */
const maxResponseBytes = 64 * 1024;

export interface ReceiverOptions {
  readonly config: EndpointConfig;
  readonly rules: TargetRules;
  /** Resolves names. Default: like the system. */
  readonly lookup?: LookupFunction;
}

/** The server that an endpoint's URL names. Uses Node's HTTP client, because undici fails on a `100 Continue` that it did not ask for. */
export class Receiver {
  readonly #config: EndpointConfig;
  /** With names in lower case, so that a configured header replaces the default one. */
  readonly #headers: Readonly<Record<string, string>>;
  readonly #url: URL;
  readonly #rules: TargetRules;
  readonly #agent: Agent;

  constructor({ config, rules, lookup }: ReceiverOptions) {
    this.#config = config;
    this.#headers = Object.fromEntries(
      Object.entries(config.headers).map(([name, value]) => [name.toLowerCase(), value]),
    );
    this.#url = new URL(config.url);
    this.#rules = rules;
    this.#agent = new (this.#url.protocol === 'https:' ? TlsAgent : Agent)({
      maxSockets: config.concurrency,
      keepAlive: true,
      timeout: idleSocketMs,
      lookup: checkedLookup((host) => rules.reasonAgainst(host), lookup),
    });
  }

  /** Sends a webhook once. Never throws; `signal` ends the request. */
  async send(webhook: Webhook, nowMs: number, signal: AbortSignal): Promise<Outcome> {
    const { url, secrets, timeoutMs } = this.#config;
    const { id, topic, text, contentType } = webhook;
    const timeout = AbortSignal.timeout(timeoutMs);
    try {
      const headers = {
        'user-agent': `Grapevine/${release().version}`,
        'grapevine-topic': topic,
        ...this.#headers,
        'content-type': contentType,
        ...signatureHeaders({ id, atMs: nowMs, body: text }, secrets),
      };
      const response = await this.#post(headers, text, AbortSignal.any([signal, timeout]));
      discardBody(response);
      return outcomeOf(response, nowMs, url);
    } catch (error) {
      if (timeout.aborted) return { kind: 'failed', reason: `no response within ${timeoutMs} ms` };
      return { kind: 'failed', reason: connectionError(error as Error).message };
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  #post(headers: OutgoingHttpHeaders, body: string, signal: AbortSignal): Promise<IncomingMessage> {
    const { hostname } = this.#url;
    // Sockets look names up, but not addresses, so these are checked here.
    const reason = isIP(hostname.replace(/^\[|\]$/g, '')) === 0 ? undefined : this.#rules.reasonAgainst(hostname);
    if (reason !== undefined) return Promise.reject(new Error(reason));
    return new Promise((resolve, reject) => {
      request(this.#url, { method: 'POST', agent: this.#agent, headers, signal }, resolve)
        .on('error', reject)
        .on('close', () => reject(new Error('the connection was closed without a response')))
        // With a string, Node would encode the headers as UTF-8 too.
        .end(Buffer.from(body));
    });
  }
}

/** The status decides; the rest of a response only has to be read for the next request on its connection. */
function discardBody(response: IncomingMessage): void {
  let bytes = 0;
  response.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > maxResponseBytes) response.destroy();
  });
}

function outcomeOf({ statusCode = 0, headers }: IncomingMessage, nowMs: number, url: string): Outcome {
  if (statusCode >= 200 && statusCode < 300) return { kind: 'delivered' };
  if (statusCode === 410) return { kind: 'gone' };
  const { location } = headers;
  const target =
    statusCode >= 300 && statusCode < 400 && typeof location === 'string' ? URL.parse(location, url) : null;
  // The rest of a URL can contain a secret, and every node stores the reason.
  const redirect = target === null ? '' : `, a redirect to ${target.origin} that is not followed`;
  const waitMs = retryAfterMs(headers['retry-after'], nowMs);
  const reason = `the response has status ${statusCode}${redirect}`;
  return { kind: 'failed', reason, status: statusCode, ...(waitMs === undefined ? {} : { retryAfterMs: waitMs }) };
}
