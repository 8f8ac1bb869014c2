import type { Readable } from 'node:stream';
import { ZodError } from 'zod';
import { compiledIfBusy } from '../contracts/compiled-schema.ts';
import { encodeRequest } from '../contracts/encode-request.ts';
import { tokenSchema } from '../contracts/identifiers.ts';
import { type Message, messageSchema } from '../contracts/message.ts';
import { type ErasedMessage, erasedMessageSchema } from '../contracts/node-api.ts';
import type { RequestOf } from '../contracts/operations.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { type Backoff, jitteredBackoffMs } from '../resilience/backoff.ts';
import type { Caller } from './caller.ts';
import type { ClusterCalls } from './cluster-calls.ts';
import { eventBatches } from './event-stream.ts';
import { NodeFailure } from './node-failure.ts';
import { pause } from './pause.ts';
import { failureAsError, foundIn, mayRetryElsewhere } from './responses.ts';

export interface MessageEvent {
  /** Covers this message and everything before it. Send it as `since` to continue after the message. */
  readonly token: string;
  readonly message: Message;
}

/** A message was erased. The event can be repeated after a change of node. */
export interface ErasureEvent extends ErasedMessage {
  /** Covers this erasure, except if others follow immediately. */
  readonly token: string;
}

/** One kind of events that nodes send. */
interface Feed<Event extends { readonly token: string }> {
  /** The `event` field of its events. */
  readonly name: string;
  readonly query: RequestOf<'stream'>;
  readonly decode: (token: string, data: unknown) => Event;
}
const messages: Feed<MessageEvent> = {
  name: 'message',
  query: {},
  decode: (token, data) => ({ token, message: compiledIfBusy(messageSchema).parse(data) }),
};
const newestMessages: Feed<MessageEvent> = { ...messages, query: { newestPerKey: true } };
const erasures: Feed<ErasureEvent> = {
  name: 'erased',
  query: { erasures: true },
  decode: (token, data) => ({ token, ...erasedMessageSchema.parse(data) }),
};

export interface StreamRequest {
  /** The topic to follow. Default: all topics. */
  readonly topic?: string | undefined;
  /** The consistency token to continue from. Default: only new messages. */
  readonly since?: string | undefined;
}

/** The pause after every node failed. Without it, all streams of a process would reconnect at the same moment. */
const reconnects: Backoff = { firstMs: 100, maxMs: 2_000 };

/**
 * Returns messages after `since`, those that arrived together in one list. If a node's stream ends, breaks or sends no more data, continues
 * from the last token at another node, without gaps or duplicates. Ends and closes the connection when `caller.signal` is aborted or the
 * consumer returns. Throws `GrapevineError` if no stream can be opened for `requestTimeoutMs`, or if a node rejects the request itself.
 * With `newestPerKey`, leaves out messages that are not the newest of their key.
 */
export function followMessages(
  calls: ClusterCalls,
  caller: Caller,
  request: StreamRequest,
  newestPerKey = false,
): AsyncGenerator<readonly MessageEvent[], void, undefined> {
  return followFeed(calls, caller, request, newestPerKey ? newestMessages : messages);
}

/** Returns erasures after `since`, like `followMessages`. */
export function followErasures(
  calls: ClusterCalls,
  caller: Caller,
  request: StreamRequest,
): AsyncGenerator<readonly ErasureEvent[], void, undefined> {
  return followFeed(calls, caller, request, erasures);
}

/** Returns the events of `batches` one by one. Its `return` ends them even while it waits. */
export function oneByOne<Event>(
  batches: AsyncGenerator<readonly Event[], void, undefined>,
): AsyncGenerator<Event, void, undefined> {
  const events = flatten(batches);
  const finish = events.return.bind(events);
  events.return = async (value) => {
    await batches.return(undefined);
    return finish(value);
  };
  return events;
}

async function* flatten<Event>(batches: AsyncIterable<readonly Event[]>): AsyncGenerator<Event, void, undefined> {
  for await (const batch of batches) yield* batch;
}

function followFeed<Event extends { readonly token: string }>(
  calls: ClusterCalls,
  caller: Caller,
  request: StreamRequest,
  feed: Feed<Event>,
): AsyncGenerator<readonly Event[], void, undefined> {
  const ended = new AbortController();
  const end = (): void => ended.abort();
  caller.signal?.addEventListener('abort', end, { once: true });
  if (caller.signal?.aborted === true) end();
  const events = follow(calls, { ...caller, signal: ended.signal }, request, feed, ended.signal);
  const finish = events.return.bind(events);
  // `return` of a generator takes effect only after its current wait, so the wait is aborted first.
  events.return = (value) => {
    caller.signal?.removeEventListener('abort', end);
    end();
    return finish(value);
  };
  return events;
}

async function* follow<Event extends { readonly token: string }>(
  calls: ClusterCalls,
  caller: Caller,
  request: StreamRequest,
  feed: Feed<Event>,
  signal: AbortSignal,
): AsyncGenerator<readonly Event[], void, undefined> {
  try {
    let since = request.since ?? (await currentToken(calls, signal));
    while (!signal.aborted) {
      const { path } = encodeRequest('stream', { topic: request.topic, since, ...feed.query });
      const body = await openSomewhere(calls, caller, path, signal);
      const before = since;
      for await (const events of eventsIn(calls, body, feed)) {
        since = events.at(-1)?.token ?? since;
        yield events;
      }
      // Prevents a tight loop if a node ends every stream immediately.
      if (since === before) await pause(reconnects.firstMs, signal);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

/**
 * Returns a token for the current state. A reader without any messages yet needs it: if its node fails, it would otherwise miss messages that
 * are published before the next connection.
 */
export async function currentToken(calls: ClusterCalls, signal: AbortSignal | undefined): Promise<string> {
  const { body } = await calls.call({ ...calls.self, signal }, 'root', {});
  return foundIn(body).token;
}

/** Opens a stream at any node. Retries all nodes, with increasing pauses, until one succeeds or `requestTimeoutMs` is over. */
export async function openSomewhere(
  calls: ClusterCalls,
  caller: Caller,
  path: string,
  signal: AbortSignal,
): Promise<Readable> {
  const deadline = calls.clock.monotonicMs() + calls.requestTimeoutMs;
  for (let round = 0; ; round++) {
    const tried = new Set<string>();
    const pauseMs = jitteredBackoffMs(reconnects, round, calls.random);
    do {
      try {
        return await calls.open(caller, path, tried, signal);
      } catch (error) {
        if (!(error instanceof NodeFailure || error instanceof GrapevineError)) throw error;
        if (!mayRetryElsewhere(error, true) || calls.clock.monotonicMs() + pauseMs > deadline) {
          throw error instanceof GrapevineError ? error : failureAsError(error, true, 'any node of the cluster');
        }
      }
    } while (calls.hasOthers(tried));
    await pause(pauseMs, signal);
  }
}

/** Returns the messages of one connection, like `eventsIn`. */
export function readMessages(calls: ClusterCalls, body: Readable): AsyncGenerator<readonly MessageEvent[], void> {
  return eventsIn(calls, body, messages);
}

/** Returns the events of one connection. Ends if the connection breaks or an event is invalid, so that the caller opens the next one. */
async function* eventsIn<Event extends { readonly token: string }>(
  calls: ClusterCalls,
  body: Readable,
  { name, decode }: Feed<Event>,
): AsyncGenerator<readonly Event[], void> {
  try {
    for await (const batch of eventBatches(body)) {
      yield batch
        .filter(({ event }) => event === name)
        .map(({ id, data }) => decode(compiledIfBusy(tokenSchema).parse(id), JSON.parse(data)));
    }
  } catch (error) {
    const isInvalid = error instanceof RangeError || error instanceof SyntaxError || error instanceof ZodError;
    if (isInvalid) calls.logInvalidEvent(error);
  } finally {
    body.destroy();
  }
}
