import type { Config } from '@grapevine/shared/config/schema.ts';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { IdentitySigner, IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';

/**
 * The keys with which a BFF verifies its callers and signs its own requests. The key files are watched until disposal.
 */
export interface BffKeys extends AsyncDisposable {
  /** Verifies the identities that the gateway signed. */
  readonly verifier: IdentityVerifier;
  /** Signs the caller's identity for nodes. */
  readonly signer: IdentitySigner;
  /** For requests to nodes; undefined if the nodes do not use TLS. */
  readonly tls: MutualTls | undefined;
  /** Checks the files for changes immediately. Never throws. */
  reload(): Promise<void>;
}

/** Opens the keys of a BFF. Throws `CONFIG_INVALID` for files that cannot be used. */
export async function openBffKeys(
  { edgeKeyFile, clusterKeyFile, rotateAfterMs }: Config['secrets'],
  nodeTls: Config['bffWeb']['nodeTls'],
  clock: Clock,
  logger: Logger,
): Promise<BffKeys> {
  await using opened = new AsyncDisposableStack();
  const open = async (path: string): Promise<KeyFile> => {
    const file = await KeyFile.open({ path, rotateAfterMs, clock, logger });
    opened.defer(() => file.stop());
    return file;
  };
  const edge = await open(edgeKeyFile);
  const cluster = await open(clusterKeyFile);
  const tls = nodeTls === undefined ? undefined : await MutualTls.open({ files: nodeTls, logger });
  opened.defer(() => tls?.stop());
  const watched = opened.move();
  return {
    verifier: new IdentityVerifier(edge.identityKeys('edge-identity'), 'bff', clock),
    signer: new IdentitySigner(cluster.identityKeys('node-identity'), 'node', clock),
    tls,
    reload: async () => {
      await Promise.all([edge.reload(), cluster.reload(), tls?.reload()]);
    },
    [Symbol.asyncDispose]: () => watched.disposeAsync(),
  };
}
