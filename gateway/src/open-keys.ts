/**
 * The gateway's two key files. A standalone gateway runs without a key file if that file is neither configured nor
 * present.
 */
import { existsSync } from 'node:fs';
import { defaultJwksFile } from '@grapevine/shared/config/gateway/auth-schema.ts';
import type { Config, GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { defaultEdgeKeyFile } from '@grapevine/shared/config/secrets-schema.ts';
import { identityKeyOf } from '@grapevine/shared/identity/identity-keys.ts';
import { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';
import type { OwnEdgeKeys } from './identify/cell-keys.ts';
import type { AuthSources } from './identify/tokens/open-token-keys.ts';

/** `passphrase` replaces a file that is not needed. Disposing `opened` stops watching the file. */
export async function openEdgeKeys(
  { gateway, secrets: { edgeKeyFile: path, rotateAfterMs } }: Config,
  passphrase: string,
  logger: Logger,
  opened: AsyncDisposableStack,
): Promise<OwnEdgeKeys & { readonly keyFile?: KeyFile }> {
  if (gateway.standalone && path === defaultEdgeKeyFile && !existsSync(path)) {
    const signing = identityKeyOf(passphrase, 'edge-identity');
    return { edgeKeys: { signing, verifying: [signing] } };
  }
  const keyFile = opened.adopt(await KeyFile.open({ path, rotateAfterMs, clock: systemClock, logger }), (one) =>
    one.stop(),
  );
  const edgeKeys = keyFile.identityKeys('edge-identity');
  return { keyFile, edgeKeys, guardEdgeKeys: (check) => keyFile.guard('edge-identity', check) };
}

export function authSources({ standalone }: GatewayConfig, auth: GatewayConfig['auth']): AuthSources {
  const isUnused = standalone && auth.jwksFile === defaultJwksFile && !existsSync(auth.jwksFile);
  return isUnused ? { ...auth, jwksFile: undefined } : auth;
}
