/**
 * Migration for data of release 0.2.0, which flushed some commits before it signed them. After a crash, its journal can
 * end with an acknowledged segment without a head. Ed25519 is deterministic, so signing it now gives the bytes that
 * clients and peers have seen.
 */
import { join } from 'node:path';
import { equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { makeDirectory } from '@grapevine/shared/files/make-directory.ts';
import { type Entry, encodeEntry } from '@grapevine/shared/log/entry.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { Logger } from 'pino';
import { messageLine, setAsideDirectory } from '../integrity/forks/set-aside.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { LogTips } from '../replication/core/commits/log-tips.ts';
import { signSegment } from '../replication/core/commits/sign-segment.ts';
import { DataCorruption, unlessCorrupted } from '../store/corruption.ts';
import { unusable } from '../store/disk/disk-trouble.ts';
import { replaceDurably } from '../store/disk/durable-file.ts';
import { sizeOf } from '../store/head-record.ts';
import type { LogStore } from '../store/log-store.ts';
import { readUnsigned, unsignedLocation } from '../store/old-formats/unsigned-record.ts';
import { findSigner } from './find-signer.ts';

/**
 * Appends the unsigned entries to their log. Call it before anything else writes to the log. If the entries cannot be
 * appended, their messages are saved in the directory `set-aside`. The call can be interrupted and repeated. Throws if
 * the disk fails.
 */
export async function signLastCommit(log: LogStore, dataDir: string, logger: Logger): Promise<void> {
  const entries = unlessCorrupted(() => readUnsigned(log.flushed));
  if (entries?.length === 0) return;
  if (entries === undefined) logger.error('the last commit before a crash is corrupted; only other nodes can have it');
  else await complete(log, dataDir, entries, logger);
  await log.maintain((batch) => batch.delete(unsignedLocation.table, unsignedLocation.key));
}

async function complete(log: LogStore, dataDir: string, entries: readonly Entry[], logger: Logger): Promise<void> {
  const [first] = entries;
  if (first === undefined) return;
  const obstacle = await append(log, dataDir, first, entries).catch((error: unknown) => {
    if (error instanceof DataCorruption) return error.message;
    throw error;
  });
  if (obstacle !== undefined) {
    const file = await setAside(dataDir, first, entries);
    const about = { origin: first.origin, seq: first.seq, reason: obstacle, file };
    logger.error(
      about,
      'the last commit before a crash cannot be signed; unless other nodes have it, its messages are only in this file, and its settlements are lost',
    );
  }
}

/** Returns why the entries cannot become part of their log, or undefined once they are. */
async function append(
  log: LogStore,
  dataDir: string,
  { origin, seq }: Entry,
  entries: readonly Entry[],
): Promise<string | undefined> {
  const size = sizeOf(log.flushed, origin);
  if (size !== seq) {
    const isStored = (entry: Entry): boolean =>
      entry.seq < size && equalBytes(log.tree(origin).node(0, entry.seq), idOf(entry));
    return entries.every(isStored) ? undefined : `its log has ${size} entries now, without these`;
  }
  const signer = findSigner(dataDir, origin);
  if (signer === undefined) return 'the key of its origin is not in the data directory';
  const tips = new LogTips(nodeTreeHash, nodeHeadVerifier, log, { allows: () => true });
  await log.commit([signSegment(entries, signer, tips)]);
  return undefined;
}

/** Returns the path of the file. */
async function setAside(dataDir: string, { origin, seq }: Entry, entries: readonly Entry[]): Promise<string> {
  const directory = join(dataDir, setAsideDirectory);
  const file = join(directory, `${origin}-${seq}-unsigned.jsonl`);
  const lines = entries
    .filter(({ topic }) => !isInternalTopic(topic))
    .map((entry) => messageLine({ id: toHex(idOf(entry)), entry }));
  try {
    makeDirectory(directory);
    await replaceDurably(file, Buffer.from(lines.join('')));
  } catch (error) {
    throw unusable(`write ${file}`, error);
  }
  return file;
}

function idOf(entry: Entry): Uint8Array {
  return nodeTreeHash.leaf(encodeEntry(entry));
}
