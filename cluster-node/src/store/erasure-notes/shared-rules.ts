/**
 * The *shared rules* are the retention rules that most members had when this node last found a majority:
 *
 * ```
 * "pruning shared rules"   →  digest 32
 * ```
 *
 * These rules stay in force until a majority has other rules, so there are shared rules even during a rolling change,
 * or after a node is lost.
 */
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { Batch } from '../batch.ts';
import type { KeyValueReader } from '../key-value.ts';
import { noteKey } from './pruning-notes.ts';

const key = noteKey('shared rules');

/** Returns the digest in hex; undefined if this node has not compared its rules yet. */
export function sharedRules(reader: KeyValueReader): string | undefined {
  const digest = reader.get('meta', key);
  return digest && toHex(digest);
}

export function noteSharedRules(batch: Batch, digest: Uint8Array): void {
  batch.put('meta', key, digest);
}
