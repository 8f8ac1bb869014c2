import type { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import type { ActiveKeys } from '@grapevine/shared/identity/key-rotation.ts';
import type { Logger } from 'pino';
import { type ClusterKey, clusterKeyOf, type KeyRing } from '../wire/key-ring.ts';
import { Opener, Sealer } from '../wire/seal.ts';

export interface SealingOptions {
  readonly keys: KeyFile;
  /** This node's origin. */
  readonly origin: string;
  readonly bootEpoch: number;
  readonly logger: Logger;
}

/** Derived keys by passphrase. */
type DerivedKeys = ReadonlyMap<string, ClusterKey>;

/**
 * Creates a sealer and an opener with the active keys of a key file. After a change of the file they switch to the new
 * keys, with a short delay because deriving keys takes time. Keys that stay are not derived again.
 */
export async function sealWithKeys(options: SealingOptions): Promise<{ sealer: Sealer; opener: Opener }> {
  const { keys: file, origin, bootEpoch, logger } = options;
  let derived: DerivedKeys = new Map();
  /** Starts again if the keys change while they are derived. */
  const currentRing = async (): Promise<KeyRing> => {
    const { activeKeys } = file;
    derived = await derive(activeKeys, derived);
    return file.activeKeys === activeKeys ? ringOf(activeKeys, derived) : currentRing();
  };
  const ring = await currentRing();
  const sealer = new Sealer({ key: ring.sealing, sender: origin, bootEpoch });
  const opener = new Opener(ring, origin);
  const follow = async (): Promise<void> => {
    const { sealing, opening } = await currentRing();
    opener.use({ sealing, opening });
    sealer.use(sealing);
    logger.info({ sealing: sealing.id, opening: opening.map(({ id }) => id) }, 'the keys of the cluster changed');
  };
  // Handle changes one after the other. Each change uses the keys that are active by then.
  let following = Promise.resolve();
  file.onChange(() => {
    following = following.then(follow).catch((error: unknown) => {
      logger.error({ err: error }, 'could not derive the new keys of the cluster; the old ones stay active');
    });
  });
  return { sealer, opener };
}

async function derive({ opening }: ActiveKeys, known: DerivedKeys): Promise<DerivedKeys> {
  const entries = opening.map(async (text) => [text, known.get(text) ?? (await clusterKeyOf(text))] as const);
  return new Map(await Promise.all(entries));
}

function ringOf({ sealing }: ActiveKeys, derived: DerivedKeys): KeyRing {
  const key = derived.get(sealing);
  if (key === undefined) throw new RangeError('Expected the sealing key to be among the opening keys.');
  return { sealing: key, opening: [...derived.values()] };
}
