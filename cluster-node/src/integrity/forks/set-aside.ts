/**
 * A directory for the branch of a forked log that a node has replaced:
 *
 * ```
 * fork.json       the evidence: both signed heads, and proofs that lead from them to the first entry that differs
 * segments        all segments from the last common one on, as `GET /v1/segments` streams them (segment-frames.ts)
 * messages.jsonl  one line for each message that the other branch does not have
 * ```
 */

import { join } from 'node:path';
import type { Fork } from '@grapevine/shared/contracts/node-api.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import { encodeFrames } from '../../network/wire/segment-frames.ts';
import type { DataDirectory, GrowingFile } from '../../store/data-directory/data-directory.ts';
import { messageJson } from '../../views/reading/message-json.ts';
import type { CompleteEntry } from '../../views/stored-entry.ts';
import type { FoundSegment } from '../corruption/read-segment.ts';

/** The part of a data directory where replaced branches are kept. */
export const setAsideDirectory = 'set-aside';

/** A line of `messages.jsonl`. */
export function messageLine(stored: CompleteEntry): string {
  const { idempotencyKey = null } = stored.entry;
  return `${JSON.stringify({ ...messageJson(stored), idempotencyKey })}\n`;
}

/** Writes one such directory. Every method throws `DISK_FULL` or `DISK_FAILED` if it cannot write. */
export class SetAside {
  /** Path within the data directory. */
  readonly name: string;
  readonly #directory: DataDirectory;
  readonly #fork: Fork;
  readonly #segments: GrowingFile;
  readonly #messages: GrowingFile;

  private constructor(
    directory: DataDirectory,
    name: string,
    fork: Fork,
    [segments, messages]: [GrowingFile, GrowingFile],
  ) {
    this.name = name;
    this.#directory = directory;
    this.#fork = fork;
    this.#segments = segments;
    this.#messages = messages;
  }

  /** Creates a new directory. Its name contains the time, so two calls need different milliseconds. */
  static async create(directory: DataDirectory, fork: Fork, nowMs: number): Promise<SetAside> {
    const name = join(setAsideDirectory, `${fork.origin}-${fork.seq}-${nowMs}`);
    await using opened = new AsyncDisposableStack();
    const segments = opened.use(await directory.open(join(name, 'segments')));
    const messages = await directory.open(join(name, 'messages.jsonl'));
    opened.move();
    return new SetAside(directory, name, fork, [segments, messages]);
  }

  /** Adds the next segment. Lists its entries from the fork on, except entries that retention has erased. */
  async add({ segment, entries, leafHashes }: FoundSegment): Promise<void> {
    const lines = entries.flatMap((entry, i) => {
      if (entry?.body === undefined || entry.seq < this.#fork.seq) return [];
      return [messageLine({ id: toHex(hashAt(leafHashes, i)), entry })];
    });
    await this.#segments.append(encodeFrames([segment.bytes]));
    await this.#messages.append(lines.join(''));
  }

  /** Resolves once everything is flushed to disk. */
  async finish(): Promise<void> {
    await using evidence = await this.#directory.open(join(this.name, 'fork.json'));
    await evidence.append(`${JSON.stringify(this.#fork, undefined, 2)}\n`);
    for (const file of [evidence, this.#segments, this.#messages]) await file.flush();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const file of [this.#segments, this.#messages]) await file[Symbol.asyncDispose]();
  }
}
