import { StringDecoder } from 'node:string_decoder';
import { createParser } from 'eventsource-parser';

/** One event of a `text/event-stream` (WHATWG HTML, section 9.2). */
export interface ServerSentEvent {
  /** `message` if the stream has no `event` field. */
  readonly event: string;
  readonly data: string;
  /** The last id of the stream so far; empty if there was none. */
  readonly id: string;
}

/**
 * Limit for one incomplete event in characters. The limit fits a message with the largest possible body (1 MiB, with
 * six characters per byte that JSON escapes), and limits the memory for a stream without line ends.
 */
const maxPending = 8 * 1024 * 1024;

/**
 * Returns the events of a stream as they are completed. Skips comments and `retry`. Drops an incomplete event at the
 * end of the stream, as the standard requires. Throws `RangeError` for an event that is too long.
 */
export async function* parseEventStream(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<ServerSentEvent, void> {
  for await (const events of eventBatches(chunks)) yield* events;
}

/**
 * Like `parseEventStream`, but returns the events of each chunk together: waiting for each event would take longer than
 * reading it.
 */
export async function* eventBatches(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<readonly ServerSentEvent[], void> {
  const decoder = new StringDecoder();
  const events: ServerSentEvent[] = [];
  let lastId = '';
  const parser = createParser({
    maxBufferSize: maxPending,
    onId: (id) => {
      lastId = id;
    },
    onEvent: ({ event = 'message', data }) => events.push({ event, data, id: lastId }),
    onError: ({ type }) => {
      // The standard says to ignore the other errors, such as unknown fields.
      if (type === 'max-buffer-size-exceeded') throw new RangeError(`an event of more than ${maxPending} characters`);
    },
  });
  for await (const chunk of chunks) {
    parser.feed(decoder.write(chunk));
    if (events.length > 0) yield events.splice(0);
  }
}
