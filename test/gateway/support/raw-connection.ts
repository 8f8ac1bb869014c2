import { connect } from 'node:net';

/** The bytes received on one connection. */
export interface RawResponse {
  readonly text: string;
  /** How it ended: closed by the server, reset, or still open. */
  readonly end: 'closed' | 'reset' | 'open';
}

/** After this long without a response, there will not be one. */
const timeoutMs = 30_000;

/**
 * Sends exactly these bytes and collects the response until the server closes the connection, or until nothing has
 * arrived for thirty seconds. Used for requests that HTTP clients refuse to send. With `readLate` it starts to read
 * after everything was sent, as simple clients do. With `halfClose` it then closes its side. With `responses` it ends
 * after this many responses, for connections that the server keeps open.
 */
export function sendRaw(
  port: number,
  bytes: string,
  options: { readLate?: boolean; halfClose?: boolean; responses?: number } = {},
): Promise<RawResponse> {
  return new Promise((resolve) => {
    let text = '';
    const socket = connect({ port, host: '127.0.0.1' });
    const finish = (end: RawResponse['end']): void => {
      socket.destroy();
      resolve({ text, end });
    };
    socket.setTimeout(timeoutMs, () => finish('open'));
    socket.on('data', (chunk) => {
      text += chunk.toString('latin1');
      if (statuses(text).length === options.responses) finish('open');
    });
    socket.once('end', () => finish('closed'));
    socket.once('error', () => finish('reset'));
    if (options.readLate === true) socket.pause();
    socket.write(bytes, 'latin1', () => socket.resume());
    if (options.halfClose === true) socket.end();
  });
}

/** Returns the status codes of the responses in `text`, in order. */
export function statuses(text: string): readonly number[] {
  return [...text.matchAll(/HTTP\/1\.1 (\d{3}) /g)].map((match) => Number(match[1]));
}
