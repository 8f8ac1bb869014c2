import { useCallback, useEffect, useState } from 'preact/hooks';
import type { z } from 'zod';
import { type ApiError, apiErrorOf, ask } from './graphql.ts';
import { rejectsToken, signOut } from './session.ts';

export interface Asked<Data> {
  /** The last response; kept while a new request is running. */
  readonly data: Data | undefined;
  readonly problem: ApiError | undefined;
  /** Whether a request is running. */
  readonly isAsking: boolean;
  readonly again: () => void;
}

/** Runs a query once, and again when the variables change or `again` is called. */
export function useQuery<Data>(
  schema: z.ZodType<Data>,
  document: string,
  variables: Readonly<Record<string, unknown>> = {},
): Asked<Data> {
  const [result, setResult] = useState<{ key: string; round: number; data?: Data; problem?: ApiError }>({
    key: '',
    round: 0,
  });
  const [round, setRound] = useState(0);
  const key = JSON.stringify(variables);
  useEffect(() => {
    let wanted = true;
    ask(schema, document, JSON.parse(key))
      .then((data) => wanted && setResult({ key, round, data }))
      .catch((error: unknown) => {
        if (!wanted) return;
        const problem = apiErrorOf(error);
        if (rejectsToken(problem.code)) signOut(problem.message);
        else setResult({ key, round, problem });
      });
    return () => {
      wanted = false;
    };
  }, [document, key, round]);
  const again = useCallback(() => setRound((before) => before + 1), []);
  const current = result.key === key ? result : undefined;
  return { data: current?.data, problem: current?.problem, isAsking: current?.round !== round, again };
}
