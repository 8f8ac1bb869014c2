import type { Socket } from 'node:net';

type WriteCallback = (error?: Error | null) => void;

/**
 * Lets a socket read what has arrived before a failed write destroys it. A server that refuses an upload responds and
 * closes; the next write then fails while the response is still unread (RFC 9112 section 9.5).
 */
export function delayWriteErrors(socket: Socket): void {
  const write = socket._write.bind(socket);
  const writev = socket._writev?.bind(socket);
  socket._write = (chunk, encoding, done) => write(chunk, encoding, afterReading(done));
  if (writev !== undefined) socket._writev = (chunks, done) => writev(chunks, afterReading(done));
}

/** The event loop reads its sockets between two immediates. */
function afterReading(done: WriteCallback): WriteCallback {
  return (error) => {
    if (error) setImmediate(() => setImmediate(done, error));
    else done();
  };
}
