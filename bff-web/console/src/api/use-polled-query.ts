import { useEffect } from 'preact/hooks';
import type { z } from 'zod';
import { type Asked, useQuery } from './use-query.ts';

/** Milliseconds between a response and the next query. Nodes count a backlog for each of them. */
const pollMs = 5_000;

/** Like `useQuery`, and repeats the query while the page is visible. */
export function usePolledQuery<Data>(
  schema: z.ZodType<Data>,
  document: string,
  variables: Readonly<Record<string, unknown>> = {},
): Asked<Data> {
  const asked = useQuery(schema, document, variables);
  const { again, isAsking } = asked;
  useEffect(() => {
    // A new query would replace a slow one, whose error would never be shown.
    if (isAsking) return undefined;
    const timer = setInterval(() => {
      if (globalThis.document.visibilityState === 'visible') again();
    }, pollMs);
    return () => clearInterval(timer);
  }, [again, isAsking]);
  return asked;
}
