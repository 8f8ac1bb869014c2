import { hash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { EdgeRequest } from '../../request/request-context.ts';
import { offered } from '../bearer-subprotocol.ts';

const protocol = 'graphql-transport-ws';
/** RFC 6455 sections 4.1 and 4.2.2. */
const keyPattern = /^[+/0-9A-Za-z]{22}==$/;
const keySuffix = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';

/** Whether this is a valid handshake for `graphql-transport-ws`. */
export function isGraphqlHandshake({ headers }: EdgeRequest): boolean {
  return (
    offered(headers).includes(protocol) &&
    headers['sec-websocket-version'] === '13' &&
    keyPattern.test(headers['sec-websocket-key'] ?? '')
  );
}

/**
 * Completes a handshake for `graphql-transport-ws` before an upstream is asked. The request then offers only that
 * subprotocol, and no extensions.
 */
export function acceptEarly({ context, headers, socket }: EdgeRequest): void {
  socket.write(responseHead(headers, context.responseHeaders), 'latin1');
  context.isAccepted = true;
  headers['sec-websocket-protocol'] = protocol;
  delete headers['sec-websocket-extensions'];
}

function responseHead(headers: IncomingHttpHeaders, own: readonly string[]): string {
  const lines = [
    'HTTP/1.1 101 Switching Protocols',
    'upgrade: websocket',
    'connection: upgrade',
    `sec-websocket-accept: ${hash('sha1', `${headers['sec-websocket-key']}${keySuffix}`, 'base64')}`,
    `sec-websocket-protocol: ${protocol}`,
  ];
  for (let at = 0; at < own.length; at += 2) lines.push(`${own[at]}: ${own[at + 1]}`);
  return `${lines.join('\r\n')}\r\n\r\n`;
}
