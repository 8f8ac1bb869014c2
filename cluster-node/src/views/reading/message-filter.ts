import { passesFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { packHlc } from '@grapevine/shared/log/hlc.ts';
import { compareMessages, type OrderPosition, type PostedMessage } from '../postings.ts';
import type { StoredEntry } from '../stored-entry.ts';
import type { ReadProgress } from './read-progress.ts';

/** Conditions for messages of a topic. An absent condition matches everything. */
export interface MessageFilter {
  readonly author?: string | undefined;
  readonly key?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Range of the messages' clock values, in milliseconds since 1970: from `fromMs` up to but excluding `untilMs`. */
  readonly fromMs?: number | undefined;
  readonly untilMs?: number | undefined;
}

/**
 * Limits for the entries, and the bytes of their bodies, that one page reads to find messages by author or headers.
 * Reading as many small entries takes about 15 ms the first time, in which the node does nothing else.
 */
const maxEntriesRead = 512;
const maxBytesRead = 4 * 1024 * 1024;
/**
 * Limit for already read messages that one page or count skips to find late messages among them. Skipping as many takes
 * about 5 ms.
 */
export const maxSkipped = 10_000;

/** The positions, both exclusive, between which all messages in the filter's time range are. */
export function timeBounds({ fromMs, untilMs }: MessageFilter): { lower?: OrderPosition; upper?: OrderPosition } {
  return {
    // After every message of the previous tick, and before all messages of this tick.
    ...(fromMs === undefined ? {} : { lower: { hlc: packHlc(fromMs, 0) - 1n, origin: 'f'.repeat(32), seq: 2 ** 48 } }),
    ...(untilMs === undefined ? {} : { upper: { hlc: packHlc(untilMs, 0), origin: '', seq: -1 } }),
  };
}

/** The part of a walk before `far`, in the direction of the walk. */
export function* walkUntil(
  walk: Generator<PostedMessage>,
  far: OrderPosition,
  forward: boolean,
): Generator<PostedMessage> {
  for (const message of walk) {
    const order = compareMessages(message, far);
    if (forward ? order >= 0 : order <= 0) return;
    yield message;
  }
}

/** Chooses where to start a walk: the later position when going forward, the earlier position when going backward. */
export function nearer(
  one: OrderPosition | undefined,
  other: OrderPosition | undefined,
  forward: boolean,
): OrderPosition | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return compareMessages(one, other) > 0 === forward ? one : other;
}

/** Checks messages against a filter until its budget is used up. */
export class FilterScan {
  readonly #filter: MessageFilter;
  readonly #progress: ReadProgress | undefined;
  readonly #entryOf: (message: PostedMessage) => StoredEntry | undefined;
  #entries = 0;
  #bytes = 0;
  #skipped = 0;

  constructor(
    filter: MessageFilter,
    progress: ReadProgress | undefined,
    entryOf: (message: PostedMessage) => StoredEntry | undefined,
  ) {
    this.#filter = filter;
    this.#progress = progress;
    this.#entryOf = entryOf;
  }

  get isExhausted(): boolean {
    return this.#entries >= maxEntriesRead || this.#bytes >= maxBytesRead || this.#skipped >= maxSkipped;
  }

  /** Whether the message has been read before and is skipped. */
  skips(message: PostedMessage): boolean {
    if (this.#progress?.covers(message) !== true) return false;
    this.#skipped++;
    return true;
  }

  matches(message: PostedMessage): boolean {
    const { author, headers } = this.#filter;
    // The walk has only messages with the filter's key and times.
    if (author === undefined && headers === undefined) return true;
    const entry = this.#entryOf(message)?.entry;
    this.#entries++;
    if (entry === undefined) return false;
    this.#bytes += entry.body?.length ?? 0;
    return passesFilter({ author, headers }, entry);
  }
}
