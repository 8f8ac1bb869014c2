import type { IncomingHttpHeaders } from 'node:http';

/**
 * Browsers cannot set `Authorization` on a WebSocket, but they can offer subprotocols, and a token is a valid
 * subprotocol name.
 */
const prefix = 'bearer.';

/**
 * Returns the token that a WebSocket client offers as the subprotocol `bearer.<token>`. The client must also offer the
 * subprotocol that it really speaks: browsers fail a connection for which the server selects none of the offered
 * subprotocols.
 */
export function offeredBearer(headers: IncomingHttpHeaders): string | undefined {
  return offeredAfter(prefix, headers);
}

/** Returns the tag in the subprotocol `session.<tag>`, which replaces the header `Grapevine-Session`. */
export function offeredSession(headers: IncomingHttpHeaders): string | undefined {
  return offeredAfter('session.', headers);
}

/** Returns the `Sec-WebSocket-Protocol` for the upstream, which must never select or log a token. */
export function withoutBearer(value: string | undefined): string | undefined {
  if (value === undefined) return undefined;
  const others = offered({ 'sec-websocket-protocol': value }).filter((protocol) => !protocol.startsWith(prefix));
  return others.length === 0 ? undefined : others.join(', ');
}

function offeredAfter(start: string, headers: IncomingHttpHeaders): string | undefined {
  return offered(headers)
    .find((protocol) => protocol.startsWith(start))
    ?.slice(start.length);
}

/** Returns the subprotocols that a WebSocket client offers. */
export function offered(headers: IncomingHttpHeaders): readonly string[] {
  return (headers['sec-websocket-protocol'] ?? '').split(',').map((protocol) => protocol.trim());
}
