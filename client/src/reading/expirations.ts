import { documents } from '../documents/documents.ts';
import type { Message } from '../message.ts';
import { resubscribe, type Transports } from '../transport/resubscribe.ts';
import { isRetryable, pause, pauseMs } from '../transport/retry.ts';
import { keepTrying } from './keep-trying.ts';
import type { Page, PageOptions } from './pages.ts';

/** Returns the messages of a topic of which the application has copies, oldest first. */
export type MessageCopies = () => Iterable<Pick<Message, 'id' | 'createdAt'>>;

type ReadPage = (options: PageOptions) => Promise<Page>;

/** The oldest message of a topic, as the server reports it. Both members are null if there is none. */
interface Oldest {
  readonly id: string | null;
  readonly createdAt: string | null;
}

/**
 * The most reads per reported oldest message. Nodes erase a message within two seconds of each other, so a read can
 * come too early.
 */
const maxChecks = 3;

/**
 * Yields the ids of the `copies` that retention has removed from a topic. The server reports only the topic's oldest
 * message. An older copy may have expired, or may just not have reached the server's node yet, so a read decides.
 */
export async function* followExpirations(
  transports: Transports,
  topic: string,
  readPage: ReadPage,
  copies: MessageCopies,
  ended: AbortController,
): AsyncGenerator<readonly string[], void> {
  const { signal } = ended;
  try {
    while (!signal.aborted) {
      try {
        for await (const { event } of resubscribe<Oldest>(transports, documents.oldestMessage, { topic }, signal)) {
          yield* check(event, readPage, copies, signal);
        }
      } catch (error) {
        if (signal.aborted) return;
        if (!isRetryable(error)) throw error;
      }
    }
  } finally {
    ended.abort();
  }
}

async function* check(
  oldest: Oldest,
  readPage: ReadPage,
  copies: MessageCopies,
  signal: AbortSignal,
): AsyncGenerator<readonly string[], void> {
  for (let checks = 0; checks < maxChecks && hasEarlier(copies, oldest); checks++) {
    // The jitter spreads the reads of all who follow the topic.
    await pause(pauseMs(2, undefined), signal);
    const [gone, oldestId] = await keepTrying(() => findGone(readPage, [...copies()], signal), signal);
    if (gone.length > 0) yield gone;
    if (oldestId === oldest.id) return;
  }
}

/** Whether a copy comes before the oldest message. Within one millisecond, the order of the copies decides. */
function hasEarlier(copies: MessageCopies, { id, createdAt }: Oldest): boolean {
  const oldestMs = createdAt === null ? Number.POSITIVE_INFINITY : Date.parse(createdAt);
  const early = [...copies()].filter((copy) => +copy.createdAt <= oldestMs);
  return early.some((copy, i) => +copy.createdAt < oldestMs || (i === 0 && copy.id !== id));
}

/** Reads the messages of the topic's first millisecond. Returns the copies that are gone, and the oldest id. */
async function findGone(
  readPage: ReadPage,
  copies: readonly Pick<Message, 'id' | 'createdAt'>[],
  signal: AbortSignal,
): Promise<[gone: string[], oldestId: string | null]> {
  const stored: Message[] = [];
  let page: Page | undefined;
  let firstMs: number;
  do {
    page = await readPage({ first: page ? 100 : 2, after: page?.endCursor, signal });
    stored.push(...page.messages);
    firstMs = +(stored[0]?.createdAt ?? Number.POSITIVE_INFINITY);
  } while (page.hasNextPage && Number(stored.at(-1)?.createdAt) <= firstMs);
  const ids = new Set(stored.map(({ id }) => id));
  const gone = copies.filter(({ id, createdAt }) => +createdAt <= firstMs && !ids.has(id));
  return [gone.map(({ id }) => id), stored[0]?.id ?? null];
}
