import { GrapevineError } from '../client-error.ts';
import { documents } from '../documents/documents.ts';
import { jsonText } from '../json-text.ts';
import { asSubscription } from '../reading/as-subscription.ts';
import type { Subscription } from '../reading/subscriptions.ts';
import type { StreamEnd } from '../transport/cut-offs.ts';
import { resubscribe, type Transports } from '../transport/resubscribe.ts';
import { throwIfAborted, unlessAborted } from '../transport/retry.ts';
import type { SignalPace } from './signal-pace.ts';

/**
 * Characters of JSON above which no server accepts a body or state. A far larger value would make the server close the
 * WebSocket.
 */
const maxJsonLength = 65_536;

/** A message that is not stored. */
export interface Signal<Body = unknown> {
  readonly topic: string;
  /** The principal that sent it. */
  readonly author: string;
  readonly body: Body;
}

/**
 * Sends a signal on an open WebSocket with free capacity, or else in a request. The signal is not retried after a lost
 * connection, because it could arrive twice.
 */
export async function sendSignal(
  { api, streams }: Transports,
  pace: SignalPace,
  topic: string,
  body: unknown,
  signal: AbortSignal | undefined,
): Promise<void> {
  const variables = { topic, body: asJson(body) };
  const request = (): Promise<unknown> => api.graphql(documents.signal, variables, { signal, retryForMs: 0 });
  const send = (): Promise<unknown> => {
    throwIfAborted(signal);
    const sent = streams.mutate(documents.signal, variables)?.catch((error: GrapevineError) => {
      // A WebSocket keeps the token that opened it, whereas an HTTP request can get a new token.
      if (error.code === 'FORBIDDEN' && api.credentials.isRenewable) return request();
      throw error;
    });
    return sent ?? request();
  };
  await unlessAborted(pace.run(topic, send), signal);
}

/** Subscribes at once, and until `ended` is aborted. */
export function readSignals<Body>(transports: Transports, topic: string, ended: StreamEnd): Subscription<Signal<Body>> {
  const lists = resubscribe<readonly Signal<Body>[]>(transports, documents.signals, { topic }, ended.signal);
  const first = lists.next();
  // The loop throws the same error, so applications need not wait for this.
  const ready = first.then(() => undefined);
  ready.catch(() => ended.abort());
  async function* read(): AsyncGenerator<Signal<Body>, void> {
    try {
      for (let step = await first; !step.done; step = await lists.next()) yield* step.value.event;
    } finally {
      ended.abort();
    }
  }
  ended.signal.addEventListener('abort', () => void lists.return());
  return asSubscription(read(), ready, ended);
}

/**
 * Returns a copy of a value after a round trip through JSON. Throws `TypeError` and `PAYLOAD_TOO_LARGE` here, instead
 * of later on a connection that other subscriptions share.
 */
export function asJson(value: unknown): unknown {
  const text = jsonText(value ?? null);
  if (text.length <= maxJsonLength) return JSON.parse(text);
  throw new GrapevineError('PAYLOAD_TOO_LARGE', `A signal or state of ${text.length} characters of JSON is too large.`);
}
