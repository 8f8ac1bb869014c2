/**
 * A folder for the branch of a forked log that a node has replaced:
 *
 * ```
 * fork.json       the evidence: both signed heads, and proofs that lead from them to the first entry that differs
 * segments        all segments from the last common one on, as `GET /v1/segments` streams them (segment-frames.ts)
 * messages.jsonl  one line for each message that the other branch does not have
 * ```
 */
import { mkdirSync } from 'node:fs';
import { appendFile, type FileHandle, open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Fork } from '@grapevine/shared/contracts/node-api.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { makeFolder } from '@grapevine/shared/files/make-folder.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import { encodeFrames } from '../../replication/wire/segment-frames.ts';
import { diskTrouble } from '../../storage/store/disk/disk-trouble.ts';
import { messageJson } from '../../storage/views/reading/message-json.ts';
import type { CompleteEntry } from '../../storage/views/stored-entry.ts';
import type { FoundSegment } from '../damage/read-segment.ts';

/** The part of a data folder where replaced branches are kept. */
export function setAsideFolder(dataDir: string): string {
  return join(dataDir, 'set-aside');
}

/** A line of `messages.jsonl`. */
export function messageLine(stored: CompleteEntry): string {
  const { idempotencyKey = null } = stored.entry;
  return `${JSON.stringify({ ...messageJson(stored), idempotencyKey })}\n`;
}

/** Appends lines to a file in the folder `parent`, and flushes it. Throws `DISK_FULL` or `DISK_FAILED`. */
export function appendLines(parent: string, name: string, lines: string): Promise<void> {
  return onDisk(async () => {
    makeFolder(parent);
    await appendFile(join(parent, name), lines, { mode: 0o600, flush: true });
    for (const folder of [parent, join(parent, '..')]) await syncAndClose(await open(folder, 'r'));
  });
}

/** Writes one such folder. Every method throws `DISK_FULL` or `DISK_FAILED` if it cannot write. */
export class SetAside {
  /** Path within the data folder. */
  readonly name: string;
  readonly #folder: string;
  readonly #fork: Fork;
  readonly #segments: FileHandle;
  readonly #messages: FileHandle;

  private constructor(folder: string, fork: Fork, segments: FileHandle, messages: FileHandle) {
    this.name = join(basename(setAsideFolder('')), basename(folder));
    this.#folder = folder;
    this.#fork = fork;
    this.#segments = segments;
    this.#messages = messages;
  }

  /** Creates a new folder in `parent`. Its name contains the time, so two calls need different milliseconds. */
  static create(parent: string, fork: Fork, nowMs: number): Promise<SetAside> {
    return onDisk(async () => {
      makeFolder(parent);
      const folder = join(parent, `${fork.origin}-${fork.seq}-${nowMs}`);
      mkdirSync(folder, { mode: 0o700 });
      await using opened = new AsyncDisposableStack();
      const segments = opened.use(await open(join(folder, 'segments'), 'wx', 0o600));
      const messages = await open(join(folder, 'messages.jsonl'), 'wx', 0o600);
      opened.move();
      return new SetAside(folder, fork, segments, messages);
    });
  }

  /** Adds the next segment. Lists its entries from the fork on, except those that retention has erased. */
  async add({ segment, entries, leafHashes }: FoundSegment): Promise<void> {
    const lines = entries.flatMap((entry, i) => {
      if (entry?.body === undefined || entry.seq < this.#fork.seq) return [];
      return [messageLine({ id: toHex(hashAt(leafHashes, i)), entry })];
    });
    await onDisk(async () => {
      await this.#segments.appendFile(encodeFrames([segment.bytes]));
      await this.#messages.appendFile(lines.join(''));
    });
  }

  /** Resolves once everything is flushed to disk. */
  async finish(): Promise<void> {
    await onDisk(async () => {
      await using evidence = await open(join(this.#folder, 'fork.json'), 'wx', 0o600);
      await evidence.writeFile(`${JSON.stringify(this.#fork, undefined, 2)}\n`);
      for (const file of [evidence, this.#segments, this.#messages]) await syncAndClose(file);
      // Flush the folders too. Otherwise the new files could disappear after a crash.
      for (const folder of [this.#folder, join(this.#folder, '..'), join(this.#folder, '..', '..')]) {
        await syncAndClose(await open(folder, 'r'));
      }
    });
  }

  /** Closes the files. Does nothing after `finish`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([this.#segments.close(), this.#messages.close()]);
  }
}

async function syncAndClose(file: FileHandle): Promise<void> {
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

async function onDisk<Result>(use: () => Promise<Result>): Promise<Result> {
  try {
    return await use();
  } catch (error) {
    throw diskTrouble(error);
  }
}
