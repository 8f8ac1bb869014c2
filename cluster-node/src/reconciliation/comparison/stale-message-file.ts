import type { Logger } from 'pino';
import { messageLine, setAsideDirectory } from '../../integrity/forks/set-aside.ts';
import type { DataDirectory } from '../../store/data-directory/data-directory.ts';
import type { DiskReserve } from '../../store/disk/disk-reserve.ts';
import type { CompleteEntry } from '../../views/stored-entry.ts';
import type { StaleMessageKind } from './stale-messages.ts';

export interface StaleMessageFileParts {
  readonly directory: DataDirectory;
  readonly reserve: Pick<DiskReserve, 'fileSpaceBytes'>;
  readonly logger: Logger;
}

/**
 * The file in which a node saves stale messages before it erases them. The file takes at most half of the available
 * disk space, because the node must be able to catch up.
 */
export class StaleMessageFile {
  readonly #parts: StaleMessageFileParts;
  readonly #name: string;
  #bytes = 0;

  /** Each start of the node uses a new file, because a crash can leave the last line of the old file unfinished. */
  constructor(parts: StaleMessageFileParts, startedMs: number) {
    this.#parts = parts;
    this.#name = `erased-elsewhere-${startedMs}.jsonl`;
  }

  /**
   * Returns false, and saves nothing, if the file would exceed its share of the disk. Throws `DISK_FULL` or
   * `DISK_FAILED`.
   */
  async append(messages: readonly CompleteEntry[], kind: StaleMessageKind): Promise<boolean> {
    const { directory, reserve, logger } = this.#parts;
    const lines = messages.map(messageLine).join('');
    const bytes = Buffer.byteLength(lines);
    const count = { messages: messages.length };
    // There can be very many `routine` messages, so they get only a quarter of the space. The other kinds need the
    // rest.
    const maxBytes = (this.#bytes + reserve.fileSpaceBytes) / (kind === 'routine' ? 4 : 2);
    if (this.#bytes + bytes > maxBytes) {
      if (kind !== 'only-copy') logger.warn(count, 'no room to set messages aside that the other nodes have erased');
      return false;
    }
    await using file = await directory.open(`${setAsideDirectory}/${this.#name}`);
    await file.append(lines);
    await file.flush();
    this.#bytes += bytes;
    logger.warn({ ...count, file: this.#name }, 'set messages aside that the other nodes have erased');
    return true;
  }
}
