import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';

/**
 * A GOAWAY frame that refuses nothing: it has the highest possible stream id (RFC 9113 section 6.8). Node can send this
 * frame too, but then ignores requests that are on their way.
 */
const notice = Buffer.from([0, 0, 8, 7, 0, 0, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff, 0, 0, 0, 0]);

interface SocketWithHandle {
  readonly _handle?: { readonly fd?: number; readonly writeQueueSize?: number } | null;
}

/**
 * Asks the client of an HTTP/2 connection to send new requests elsewhere. Returns false if that is not possible at this
 * moment: with TLS, or while the client is behind with reading.
 *
 * The session owns the socket, and Node aborts the process when a write completes there that the session did not start.
 * So the frame goes directly to the system, and only while the session has no unwritten bytes, that is, between two of
 * the session's frames.
 */
export function sendShutdownNotice(socket: Socket): boolean {
  const { fd, writeQueueSize } = (socket as SocketWithHandle)._handle ?? {};
  if (socket instanceof TLSSocket || fd === undefined || writeQueueSize !== 0) return false;
  try {
    // No other frame can follow a frame that was written only in part.
    if (writeSync(fd, notice) < notice.length) socket.destroy();
    return true;
  } catch {
    return false;
  }
}
