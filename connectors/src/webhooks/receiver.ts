import { createHmac } from 'node:crypto';
import { isIP, type LookupFunction } from 'node:net';
import type { EndpointConfig } from '@grapevine/shared/config/schema.ts';
import { connectionError } from '@grapevine/shared/http/connection-error.ts';
import { checkedLookup } from '@grapevine/shared/http/forbidden-target.ts';
import type { TargetRules } from '@grapevine/shared/http/target-rules.ts';
import { connector } from '@grapevine/shared/http-client/connector.ts';
import { HttpClient } from '@grapevine/shared/http-client/http-client.ts';
import { retryAfterMs } from '@grapevine/shared/http-client/retry-after.ts';
import { StreamedCall, type StreamedResponse } from '@grapevine/shared/http-client/streamed-call.ts';
import { release } from '@grapevine/shared/process/release.ts';
import type { Failure } from './endpoint-breaker.ts';

const secretPrefix = 'whsec_';
/** Longer waits are shortened to an hour: a mistake of the receiver must not stop its webhooks for days. */
const longestWaitMs = 3_600_000;

/** A webhook as the headers describe it. */
interface SignedContent {
  /** Stays the same when the webhook is sent again, so that receivers can recognise repetitions. */
  readonly id: string;
  /** When the webhook is sent. Receivers refuse old timestamps. */
  readonly atMs: number;
  readonly body: string;
}

/** A message to send. */
export interface Webhook {
  readonly id: string;
  readonly topic: string;
  readonly text: string;
  readonly contentType: string;
}

export type WebhookOutcome =
  | { readonly kind: 'delivered' }
  /** The receiver wants no more webhooks. */
  | { readonly kind: 'gone' }
  | ({ readonly kind: 'failed'; readonly reason: string } & Failure);

/** More of a response is not read, and its connection is closed. */
const maxResponseBytes = 64 * 1024;

export interface ReceiverOptions {
  readonly config: EndpointConfig;
  readonly rules: TargetRules;
  /** Resolves names. Default: like the system. */
  readonly lookup?: LookupFunction;
}

/** The server that an endpoint's URL names. */
export class Receiver {
  readonly #config: EndpointConfig;
  /** With names in lower case, so that a configured header replaces the default header. */
  readonly #headers: Readonly<Record<string, string>>;
  readonly #url: URL;
  readonly #rules: TargetRules;
  readonly #client: HttpClient;
  /** Requests that occupy a connection, which they do until the body of their response has ended. */
  readonly #open = new Set<Promise<void>>();

  constructor({ config, rules, lookup }: ReceiverOptions) {
    this.#config = config;
    this.#headers = Object.fromEntries(
      Object.entries(config.headers).map(([name, value]) => [name.toLowerCase(), value]),
    );
    this.#url = new URL(config.url);
    this.#rules = rules;
    const checked = checkedLookup((host) => rules.reasonAgainst(host), lookup);
    const connect = connector({ timeoutMs: config.timeoutMs, lookup: checked });
    this.#client = new HttpClient(config.url, { connect, maxConnections: config.concurrency });
  }

  /** Sends a webhook once. Never throws; `signal` ends the request. */
  async send(webhook: Webhook, nowMs: number, signal: AbortSignal): Promise<WebhookOutcome> {
    const { url, secrets, timeoutMs, concurrency } = this.#config;
    const { id, topic, text, contentType } = webhook;
    // The timeout begins only when a connection is free for the request. Earlier requests end within their own
    // timeouts, so this wait is bounded.
    while (this.#open.size >= concurrency) await Promise.race(this.#open);
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    this.#open.add(ended);
    const end = (): void => {
      this.#open.delete(ended);
      resolve();
    };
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
      // The status decides. The body is read only so that the connection can take the next request.
      response.text(maxResponseBytes).then(end, end);
      return outcomeOf(response, nowMs, url);
    } catch (error) {
      end();
      if (timeout.aborted) return { kind: 'failed', reason: `no response within ${timeoutMs} ms` };
      return { kind: 'failed', reason: connectionError(error as Error).message };
    }
  }

  close(): void {
    this.#client.destroy();
  }

  #post(headers: Readonly<Record<string, string>>, body: string, signal: AbortSignal): Promise<StreamedResponse> {
    const { hostname, pathname, search } = this.#url;
    // Sockets call the lookup function only for names, not for IP addresses, so addresses are checked here.
    const reason = isIP(hostname.replace(/^\[|\]$/g, '')) === 0 ? undefined : this.#rules.reasonAgainst(hostname);
    if (reason !== undefined) return Promise.reject(new Error(reason));
    const request = {
      method: 'POST',
      path: pathname + search,
      headers: Object.entries(headers).flat(),
      body,
      upgrade: false,
    };
    return new StreamedCall(this.#client, request, signal).response;
  }
}

function outcomeOf({ status, headers }: StreamedResponse, nowMs: number, url: string): WebhookOutcome {
  if (status >= 200 && status < 300) return { kind: 'delivered' };
  if (status === 410) return { kind: 'gone' };
  const { location } = headers;
  const target = status >= 300 && status < 400 && typeof location === 'string' ? URL.parse(location, url) : null;
  // The rest of a URL can contain a secret, and every node stores the reason.
  const redirect = target === null ? '' : `, a redirect to ${target.origin} that is not followed`;
  const waitMs = retryAfterMs(headers['retry-after'], nowMs, longestWaitMs);
  const reason = `the response has status ${status}${redirect}`;
  return { kind: 'failed', reason, status, ...(waitMs === undefined ? {} : { retryAfterMs: waitMs }) };
}

/**
 * Returns the headers with which a receiver verifies a webhook, as in Standard Webhooks 1.0. There is one signature per
 * secret, so that receivers can change to a new secret at any time.
 */
function signatureHeaders({ id, atMs, body }: SignedContent, secrets: readonly string[]): Record<string, string> {
  const timestamp = Math.floor(atMs / 1_000).toString();
  const signatures = secrets.map((secret) => {
    const key = Buffer.from(secret.startsWith(secretPrefix) ? secret.slice(secretPrefix.length) : secret, 'base64');
    return `v1,${createHmac('sha256', key).update(`${id}.${timestamp}.`).update(body).digest('base64')}`;
  });
  return { 'webhook-id': id, 'webhook-timestamp': timestamp, 'webhook-signature': signatures.join(' ') };
}
