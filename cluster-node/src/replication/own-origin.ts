import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { HeadSigner, SignedHead } from '@grapevine/shared/log/head.ts';
import { hlcMs, isFarAhead } from '@grapevine/shared/log/hlc.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Logger } from 'pino';
import { signerFromKey } from '../network/crypto/ed25519.ts';
import type { DataDirectory } from '../store/data-directory/data-directory.ts';
import { isCopy, originDatabaseFile, readOriginDatabase } from '../store/data-directory/origin-database.ts';
import { countRetiredKeys, readOrCreateOriginKey, retireOriginKey } from '../store/data-directory/origin-key.ts';

/**
 * A data directory that has abandoned this many origins, for any reason, abandons no more because of its clock. Each
 * abandoned origin leaves a log on all nodes, so a clock that keeps jumping must not create origins without a limit.
 */
const maxAbandonedOrigins = 8;

export interface OriginParts {
  readonly directory: DataDirectory;
  readonly random: Random;
  readonly logger: Logger;
}

export interface OwnOrigin {
  readonly signer: HeadSigner;
  /** Whether no additional origin may be created because of the clock. */
  readonly keepsOrigin: boolean;
}

/**
 * Opens the origin under which a starting node writes. If its log ends far in the future, the clock was wrong at an
 * earlier start, and every later entry would get a timestamp after that end. The node then gets a new origin. Throws
 * the errors of `readOrCreateOriginKey`.
 */
export function openOwnOrigin(parts: OriginParts, heads: readonly SignedHead[], wallMs: number): OwnOrigin {
  const { directory, random, logger } = parts;
  const signer = signerFromKey(readOrCreateOriginKey(directory, random));
  const keepsOrigin = countRetiredKeys(directory) >= maxAbandonedOrigins;
  const { origin } = signer;
  const last = heads.find((head) => head.origin === origin)?.hlc ?? 0n;
  if (!isFarAhead(last, wallMs)) return { signer, keepsOrigin };
  const found = { origin, lastMessage: timeOf(hlcMs(last)) };
  if (keepsOrigin) {
    logger.error(found, 'messages are dated in the future: the clock was ahead too often for another new origin');
    return { signer, keepsOrigin };
  }
  retireOriginKey(directory, origin);
  logger.error(found, 'the clock of this machine was ahead at an earlier start; continuing with a new origin');
  return {
    signer: signerFromKey(readOrCreateOriginKey(directory, random)),
    keepsOrigin: countRetiredKeys(directory) >= maxAbandonedOrigins,
  };
}

/**
 * Retires the origin of a data directory that was copied, such as a restored backup. The original may have written
 * more, and the peers that have those entries may be down, so continuing its log could fork it (invariant R4 of
 * `Replica`). Call it before `openOwnOrigin`. Throws `DATA_DIR_UNUSABLE`, `DATA_DAMAGED` or `DISK_FULL`.
 */
export function retireCopiedOrigin({ directory, random, logger }: OriginParts): void {
  const recorded = readOriginDatabase(directory);
  const identity = directory.databaseIdentity();
  if (recorded === identity) return;
  if (isCopy(recorded, identity)) {
    const { origin } = signerFromKey(readOrCreateOriginKey(directory, random));
    retireOriginKey(directory, origin);
    logger.warn({ origin }, 'the database is a copy; continuing with a new origin');
  }
  try {
    directory.write(originDatabaseFile, identity);
  } catch (error) {
    // On a full disk, the node starts without recording the identity, so that it can serve reads. The next start
    // retries.
    if (!(error instanceof GrapevineError) || error.code !== 'DISK_FULL') throw error;
  }
}

/** Describes why a running node needs a new origin: its log ends at `lastMs`, far ahead of the clock. */
export function clockSetBack(lastMs: number): string {
  return `the clock of this machine was set back, to before the last message of its log at ${timeOf(lastMs)}`;
}

/** Returns the time in ISO 8601, or in milliseconds if no date can represent it. */
function timeOf(ms: number): string {
  const date = new Date(ms);
  return Number.isNaN(date.getTime()) ? `${ms} ms` : date.toISOString();
}
