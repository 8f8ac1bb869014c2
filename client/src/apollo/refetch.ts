/** What the link does whenever it is unsure what a list contains. Nothing here throws: a query shows its own errors. */
import { keepTrying } from '../reading/keep-trying.ts';
import { pause } from '../transport/retry.ts';
import { Failure } from './failure.ts';
import type { ObservableQuery } from './watched-queries.ts';

/** Returns the queries that are wanted and still shown. */
type Queries = () => readonly ObservableQuery[];

/** The pause after each refetch for events, in milliseconds, which limits what a busy topic costs. */
const betweenRefetchesMs = 500;

/** Refetches queries, and waits for the end of an outage. Returns whether all have succeeded. */
export async function refetch(queries: Queries, signal: AbortSignal): Promise<boolean> {
  const attempt = async (query: ObservableQuery): Promise<void> => {
    if (signal.aborted || !queries().includes(query)) return;
    const { error, errors } = (await query.refetch().catch((error) => ({ error, errors: undefined }))) ?? {};
    if (error ?? errors) throw new Failure(error ?? { errors });
  };
  const outcomes = await Promise.allSettled(
    [...new Set(queries())].map((one) => keepTrying(() => attempt(one), signal)),
  );
  return outcomes.every(({ status }) => status === 'fulfilled');
}

/**
 * Returns a function that makes queries catch up with what has happened before its call. The queries are refetched
 * twice: Apollo may give the first refetch the response of an earlier request, or write an event only after its page.
 */
export function refetcher(refetchOnce: (isLast: () => boolean) => Promise<void>, signal: AbortSignal): () => void {
  let due = 0;
  let isRunning = false;
  const run = async (): Promise<void> => {
    isRunning = true;
    while (due > 0 && !signal.aborted) {
      due--;
      await refetchOnce(() => due === 0);
      await pause(betweenRefetchesMs, signal).catch(() => undefined);
    }
    isRunning = false;
  };
  return () => {
    due = 2;
    if (!isRunning) void run();
  };
}
