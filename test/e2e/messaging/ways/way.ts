/** A way to reach Grapevine, such as GraphQL over a WebSocket, with one interface for all of them. */

export type Api = 'GraphQL' | 'mobile GraphQL' | 'REST' | 'RPC' | 'library' | 'command';

/** The values for all parameters and fields of these names, wherever an entry has them. */
export type Values = Readonly<Record<string, unknown>>;

export interface Call {
  readonly token: string;
  readonly values: Values;
  /** A stream is read until its text contains this. Default: until its first event. */
  readonly until?: string | undefined;
  /** Ends the call. A stream stays open until then. */
  readonly signal: AbortSignal;
}

export interface Reply {
  /** The code of the error, also that of an item in a batch or of an event; otherwise `ok`. */
  readonly code: string;
  /** All that the caller has received. */
  readonly text: string;
}

/** A field of the GraphQL schema, a REST endpoint, a method, or a command. */
export type Entry = (call: Call) => Promise<Reply>;

export interface Way {
  readonly name: string;
  readonly api: Api;
  /** By their names in the API. */
  readonly entries: ReadonlyMap<string, Entry>;
}

/** A server that takes calls: a gateway, or a BFF that is called as a gateway does. */
export interface Door {
  readonly url: string;
  headersFor(token: string): Record<string, string>;
}

export function gatewayDoor(url: string): Door {
  return { url, headersFor: (token) => ({ authorization: `Bearer ${token}` }) };
}

/** Reads events up to the first error, the text `until` or the end. It leaves the stream open. */
export async function replyOfStream(events: AsyncIterable<Reply>, until = ''): Promise<Reply> {
  const iterator = events[Symbol.asyncIterator]();
  let text = '';
  for (;;) {
    const { done, value } = await iterator.next();
    if (done) return { code: 'ok', text };
    text += value.text;
    if (value.code !== 'ok' || text.includes(until)) return { code: value.code, text };
  }
}
