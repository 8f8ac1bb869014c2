import { readFile } from 'node:fs/promises';
import { type ConnectOptions, connect, type Grapevine, GrapevineError } from '@grapevine/client/connect.ts';
import { cellHeader } from '@grapevine/shared/contracts/edge/cells.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';

/** Where a service reaches the gateway, and the file with its token or API key. */
export interface GatewayAccess {
  readonly gateway: string;
  readonly tokenFile: string;
  /** The gateway rejects credentials of any other cell. */
  readonly cell: string | undefined;
}

/**
 * Connects to the gateway with the token or API key in `tokenFile`, which is read again when the gateway refuses it.
 */
export function connectToGateway(
  access: GatewayAccess,
  onConnection: (error: GrapevineError | undefined) => void,
): Grapevine {
  return connect({ ...gatewayOptions(access), onConnection });
}

/** The options of that connection, also for calls that the library has no method for. */
export function gatewayOptions({ gateway, tokenFile, cell }: GatewayAccess): ConnectOptions {
  const isLocal = /^https?:\/\/(localhost|127\.[\d.]+|\[::1\])([:/]|$)/.test(gateway);
  const headers = {
    // On one machine, compressing responses takes longer than sending them.
    ...(isLocal && { 'accept-encoding': 'identity' }),
    ...(cell && { [cellHeader]: cell }),
  };
  return {
    url: gateway,
    token: () => readToken(tokenFile),
    ...(Object.keys(headers).length > 0 && { fetch: fetchWith(headers) }),
  };
}

async function readToken(file: string): Promise<string> {
  try {
    return decodeText(await readFile(file));
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new GrapevineError('UNAUTHENTICATED', `Cannot read the token for the gateway (tokenFile): ${reason}`);
  }
}

function fetchWith(added: Readonly<Record<string, string>>): typeof fetch {
  return (url, init) => {
    const headers = new Headers(init?.headers);
    for (const [name, value] of Object.entries(added)) headers.set(name, value);
    return fetch(url, { ...init, headers });
  };
}
