import type { Socket } from 'node:net';
import { type buildConnector, Client, type Dispatcher } from 'undici';

/** A handler that learns which connection carries its request. */
export interface ConnectionHandler extends Dispatcher.DispatchHandler {
  connection?: Connection | undefined;
}

/**
 * One connection of undici's pool, which carries one request at a time. For third-party servers, this class adds two
 * things to undici: it reports the socket's error, and it removes `100 Continue` and the padding of header values,
 * which are valid but make undici fail.
 */
export class Connection extends Client {
  #socket: Socket | undefined;
  #awaitsResponse = false;

  constructor(origin: URL, options: Client.Options, connect: buildConnector.connector) {
    super(origin, {
      ...options,
      connect: (address, done) =>
        connect(address, (...result) => {
          const [error, socket] = result;
          if (error === null) this.#adopt(socket);
          done(...result);
        }),
    });
  }

  /** Why the socket has failed, if it has. undici mistakes a reset for the regular end of a body without a length. */
  get error(): Error | undefined {
    return this.#socket?.errored ?? undefined;
  }

  override dispatch(options: Dispatcher.DispatchOptions, handler: ConnectionHandler): boolean {
    handler.connection = this;
    this.#awaitsResponse = true;
    return super.dispatch(options, handler);
  }

  /** Changes only the first read of each response, which nearly always has the whole head. */
  #adopt(socket: Socket): void {
    this.#socket = socket;
    const read = socket.read.bind(socket);
    socket.read = (size) => {
      const bytes: Buffer | null = read(size);
      if (bytes === null || !this.#awaitsResponse) return bytes;
      const rest = withoutContinue(bytes);
      this.#awaitsResponse = rest.length === 0;
      return withoutPadding(rest);
    };
  }
}

/**
 * Removes complete `100 Continue` responses from the start of `bytes`. Servers may send them without being asked (RFC
 * 9110 section 15.2).
 */
function withoutContinue(bytes: Buffer): Buffer {
  let rest = bytes;
  while (rest.toString('latin1', 0, 'HTTP/1.1 100'.length) === 'HTTP/1.1 100') {
    const end = rest.indexOf('\r\n\r\n');
    if (end === -1) break;
    rest = rest.subarray(end + '\r\n\r\n'.length);
  }
  return rest;
}

/**
 * Removes white space after header values (RFC 9110 section 5.5) from the head at the start of `bytes`. Some servers
 * reserve room for `Content-Length` that way, and undici would take the spaces for digits.
 */
function withoutPadding(bytes: Buffer): Buffer {
  const emptyLine = bytes.indexOf('\r\n\r\n');
  const headEnd = emptyLine === -1 ? bytes.length : emptyLine + '\r\n'.length;
  const head = bytes.toString('latin1', 0, headEnd);
  if (!/[ \t]\r\n/.test(head)) return bytes;
  // A line of only white space stays, because an empty line would end the head.
  const trimmed = head.replace(/(?<=[^ \t\n])[ \t]+(?=\r\n)/g, '');
  return Buffer.concat([Buffer.from(trimmed, 'latin1'), bytes.subarray(headEnd)]);
}
