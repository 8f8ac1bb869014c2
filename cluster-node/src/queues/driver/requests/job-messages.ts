import { limits } from '@grapevine/shared/contracts/limits.ts';
import { isArchiveFailure } from '../../../archive/archive-failure.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import { DataCorruption, orCorrupted } from '../../../store/corruption.ts';
import { type CompleteEntry, isComplete, type StoredEntry } from '../../../views/stored-entry.ts';
import type { Views } from '../../../views/views.ts';
import type { QueueNode } from '../queue-driver.ts';
import type { RecentMessages } from '../reading/recent-messages.ts';

export interface JobMessagesParts {
  readonly node: Pick<QueueNode, 'bodies' | 'suspect'>;
  readonly views: Pick<Views, 'entry' | 'hasEnded'>;
  /** Messages that need not be read from the disk. */
  readonly recent: Pick<RecentMessages, 'take'>;
}

/** What is on disk at the position of a message; undefined if it was erased. */
export type Found<Entry extends StoredEntry> = Entry | 'damaged' | undefined;

/** Reads the messages that are being delivered: from memory, the disk or the archive. */
export class JobMessages {
  readonly #parts: JobMessagesParts;
  /**
   * True from a failed fetch until the next successful fetch. Workers do not wait for the archive then, so that they
   * get the other messages.
   */
  #isArchiveDown = false;

  constructor(parts: JobMessagesParts) {
    this.#parts = parts;
  }

  /** Returns as many of the messages, counted from the first message, as fit into one response: at least one. */
  async read(topics: readonly string[], positions: readonly LogPosition[]): Promise<readonly Found<CompleteEntry>[]> {
    const found: Found<StoredEntry>[] = [];
    let bytes = 0;
    for (const position of positions) {
      const one = this.#find(topics, position);
      if (typeof one === 'object') bytes += bytesOf(one);
      if (bytes > limits.responseBytes && found.length > 0) break;
      found.push(one);
    }
    return found.every(isHere) ? found : Promise.all(found.map((one) => (isHere(one) ? one : this.#complete(one))));
  }

  #find(topics: readonly string[], position: LogPosition): Found<StoredEntry> {
    const recent = this.#parts.recent.take(topics, position);
    if (recent !== undefined) return recent;
    const { origin, seq } = position;
    return orCorrupted(
      () => this.#parts.views.entry(origin, seq),
      (corruption) => this.#parts.node.suspect(corruption),
    );
  }

  /** Fetches the body from the archive. */
  async #complete(stored: StoredEntry): Promise<Found<CompleteEntry>> {
    const { bodies } = this.#parts.node;
    try {
      if (!this.#isArchiveDown) return (await bodies.complete([stored]))[0];
      const fetched = bodies.ready(stored);
      this.#isArchiveDown = fetched === undefined;
      return fetched ?? 'damaged';
    } catch (error) {
      if (isArchiveFailure(error)) this.#isArchiveDown = true;
      else if (error instanceof DataCorruption) this.#parts.node.suspect(error);
      else throw error;
      return 'damaged';
    }
  }
}

/** The size of the body and the headers. */
function bytesOf({ entry }: StoredEntry): number {
  let bytes = entry.body === undefined ? entry.bodyLength : entry.body.length;
  for (const name in entry.headers) bytes += name.length + Buffer.byteLength(entry.headers[name] ?? '');
  return bytes;
}

/** Whether nothing has to be fetched from the archive. */
function isHere(found: Found<StoredEntry>): found is Found<CompleteEntry> {
  return found === undefined || found === 'damaged' || isComplete(found);
}
