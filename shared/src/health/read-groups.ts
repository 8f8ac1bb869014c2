import { z } from 'zod';
import { type GroupFacts, groupFactsSchema } from './queue-problems.ts';

type Send = (document: string, variables: object) => Promise<unknown>;

const document = `query GroupHealth($after: String) {
  queueGroups(first: 100, after: $after, askOwners: true) {
    nodes {
      name owner paused depth oldestAt inFlight retrying deadLetters
      activity { waitingWorkers idleMs doneLastMinute failing failingShare }
    }
    pageInfo { hasNextPage endCursor }
  }
}`;
const pageSchema = z.object({
  queueGroups: z.object({
    nodes: z.array(groupFactsSchema),
    pageInfo: z.object({ hasNextPage: z.boolean(), endCursor: z.string().nullable() }),
  }),
});

/**
 * The most pages of groups to read. Pages are costly: nodes count the backlog of every group in a page, and a console
 * asks every few seconds.
 */
const maxPages = 5;

export interface ReadGroups {
  readonly groups: readonly GroupFacts[];
  /**
   * A sentence that says which queues were not checked; undefined if all queues that the caller may see were checked.
   */
  readonly unchecked: string | undefined;
}

export const forbiddenGroups: ReadGroups = {
  groups: [],
  unchecked: 'Queues are not checked: that needs the scope cluster:inspect.',
};

/** Reads the groups that the caller may see, with a function that returns the data of a document. Never rejects. */
export async function readGroups(send: Send): Promise<ReadGroups> {
  const groups: GroupFacts[] = [];
  let after: string | null = null;
  try {
    for (let page = 0; page < maxPages; page++) {
      const { nodes, pageInfo } = await readPage(send, after);
      groups.push(...nodes);
      if (!pageInfo.hasNextPage) return { groups, unchecked: undefined };
      after = pageInfo.endCursor;
    }
    return { groups, unchecked: `Only the first ${groups.length} queues were checked.` };
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'FORBIDDEN') return forbiddenGroups;
    const reason = error instanceof z.ZodError ? 'The response is malformed.' : (error as Error).message;
    return { groups, unchecked: `The queues could not be checked: ${reason}` };
  }
}

async function readPage(send: Send, after: string | null): Promise<z.infer<typeof pageSchema>['queueGroups']> {
  return pageSchema.parse(await send(document, { after })).queueGroups;
}
