import { GrapevineError } from './client-error.ts';
import type { Page } from './reading/pages.ts';

/**
 * If a publish was retried at another node, the message has a hidden duplicate, which appears when the message is
 * erased. So the topic is read until it is empty. The rounds are limited, because a writer may keep publishing.
 */
const maxRounds = 5;

/** Erases the messages of all pages, and returns their number. */
export async function eraseTopic(
  readPage: (after: string | undefined) => Promise<Page>,
  erase: (id: string) => Promise<unknown>,
  isReadable: () => Promise<boolean>,
): Promise<{ readonly count: number }> {
  let count = 0;
  // Ids for which `erase` threw `NOT_FOUND`. Usually the message has expired since it was listed. If the message is
  // listed again, the caller is not allowed to erase it.
  const notFound = new Set<string>();
  for (let round = 0; round < maxRounds; round++) {
    // All ids are read first, because erasing is slower than publishing, and might never reach the end.
    const ids: string[] = [];
    let page: Page | undefined;
    do {
      page = await readPage(page?.endCursor);
      for (const { id } of page.messages) ids.push(id);
    } while (page.hasNextPage);
    if (ids.length === 0) {
      if (await isReadable()) break;
      throw new GrapevineError('FORBIDDEN', 'Erasing a topic requires the scope messages:read for it.');
    }
    for (const id of ids) {
      try {
        await erase(id);
        count++;
      } catch (error) {
        if (Object(error).code !== 'NOT_FOUND' || notFound.has(id)) throw error;
        notFound.add(id);
      }
    }
  }
  return { count };
}
