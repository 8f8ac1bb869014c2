import { connect, type Socket } from 'node:net';

/** Types of frames (RFC 9113 section 6). */
export const frameTypes = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goaway: 7, continuation: 9 };
const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';

export function frame(type: number, payload: Uint8Array = new Uint8Array(), stream = 0, flags = 0): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head.writeUInt8(type, 3);
  head.writeUInt8(flags, 4);
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/**
 * Returns a complete HEADERS frame without compression, for names and values shorter than 127 bytes. A body may follow.
 */
export function headersFrame(stream: number, headers: Readonly<Record<string, string>>): Buffer {
  const literal = (text: string): number[] => [text.length, ...Buffer.from(text)];
  const block = Object.entries(headers).flatMap(([name, value]) => [0, ...literal(name), ...literal(value)]);
  const endHeaders = 4;
  return frame(frameTypes.headers, Buffer.from(block), stream, endHeaders);
}

export interface FrameConnection {
  readonly socket: Socket;
  /** Resolves when the gateway has closed the connection, with the error code of its last GOAWAY frame. */
  readonly closed: Promise<number | undefined>;
}

/** Opens a connection for frames that HTTP clients never send. */
export function openFrames(port: number): FrameConnection {
  const socket = connect({ port, host: '127.0.0.1' });
  let received = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
  });
  socket.on('error', () => {});
  socket.write(Buffer.concat([Buffer.from(preface), frame(frameTypes.settings)]));
  return { socket, closed: new Promise((resolve) => socket.once('close', () => resolve(goawayIn(received)))) };
}

function goawayIn(bytes: Buffer): number | undefined {
  let code: number | undefined;
  for (let at = 0; at + 9 <= bytes.length; at += 9 + bytes.readUIntBE(at, 3)) {
    if (bytes[at + 3] === frameTypes.goaway && at + 17 <= bytes.length) code = bytes.readUInt32BE(at + 13);
  }
  return code;
}
