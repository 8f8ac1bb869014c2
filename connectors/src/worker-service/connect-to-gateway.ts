import { readFile } from 'node:fs/promises';
import { connect, type Grapevine, GrapevineError } from '@grapevine/client/connect.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';

/** Where a service reaches the gateway, and the file with its token or API key. */
export interface GatewayAccess {
  readonly gateway: string;
  readonly tokenFile: string;
}

/** Connects to the gateway with the token or API key in `tokenFile`, which is read again when the gateway refuses it. */
export function connectToGateway(
  { gateway, tokenFile }: GatewayAccess,
  onConnection: (error: GrapevineError | undefined) => void,
): Grapevine {
  const isLocal = /^https?:\/\/(localhost|127\.[\d.]+|\[::1\])([:/]|$)/.test(gateway);
  return connect({
    url: gateway,
    token: () => readToken(tokenFile),
    onConnection,
    ...(isLocal ? { fetch: fetchUncompressed } : {}),
  });
}

async function readToken(file: string): Promise<string> {
  try {
    return decodeText(await readFile(file));
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new GrapevineError('UNAUTHENTICATED', `Cannot read the token for the gateway (tokenFile): ${reason}`);
  }
}

/** On one machine, compressing responses takes longer than sending them. */
const fetchUncompressed: typeof fetch = (url, init) => {
  const headers = new Headers(init?.headers);
  headers.set('accept-encoding', 'identity');
  return fetch(url, { ...init, headers });
};
