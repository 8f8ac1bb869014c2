import { setImmediate as turn } from 'node:timers/promises';
import { ReadAhead } from './read-ahead.ts';

/** Bytes that wait to be written together: as much as one HTTP/2 frame and a busy connection can use at once. */
const maxBytes = 64 * 1024;
/** The same limit as a number of chunks, because each chunk has some memory overhead. */
const maxChunks = 1_024;

/**
 * Joins chunks that are ready at the same moment. Each message of a stream is a chunk, and writing it costs this
 * service, the gateway and the client more than the message itself.
 */
export async function* joinChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  const incoming = new ReadAhead(chunks, {
    maxItems: maxChunks,
    maxSize: maxBytes,
    sizeOf: ({ length }) => length,
  });
  try {
    for (;;) {
      const joined = await incoming.take((waiting) => waiting.length);
      const [first] = joined;
      if (first === undefined) return;
      yield joined.length === 1 ? first : Buffer.concat(joined);
      // Messages that are ready now arrive in this turn of the event loop.
      await turn();
    }
  } finally {
    incoming.stop();
  }
}
