import { useCallback, useEffect, useState } from 'preact/hooks';
import { type ApiError, apiErrorOf, ask, type DataOf, type Operation, type VariablesOf } from './graphql.ts';
import { hasDialog } from './has-dialog.ts';
import { rejectsToken, signOut } from './session.ts';

export interface Asked<Data> {
  /** The last response; kept while a new request is running. */
  readonly data: Data | undefined;
  readonly problem: ApiError | undefined;
  /** Whether a request is running. */
  readonly isAsking: boolean;
  readonly again: () => void;
}

/** Milliseconds between a response and the next request. Nodes count the backlog of a queue for every request. */
const pollMs = 5_000;

/** Runs a query, and again when the variables change or `again` is called. Retries after temporary errors. */
export function useQuery<Name extends Operation>(name: Name, variables: VariablesOf<Name>): Asked<DataOf<Name>> {
  return useRead(() => ask(name, variables), name, variables);
}

/** Like `useQuery`, with a function that gets the data. `read` runs again when `name` or the variables change. */
export function useRead<Data>(read: () => Promise<Data>, name: string, variables: object): Asked<Data> {
  const asked = useRequest(read, name, variables);
  usePolling(asked, asked.problem?.retryable === true);
  return asked;
}

/** Like `useQuery`, and keeps the data up to date. */
export function usePolledQuery<Name extends Operation>(name: Name, variables: VariablesOf<Name>): Asked<DataOf<Name>> {
  return usePolledRead(() => ask(name, variables), name, variables);
}

/** Like `useRead`, and keeps the data up to date. */
export function usePolledRead<Data>(read: () => Promise<Data>, name: string, variables: object): Asked<Data> {
  const asked = useRequest(read, name, variables);
  usePolling(asked, true);
  return asked;
}

/** Polls only while the tab is visible. */
function usePolling({ again, isAsking }: Asked<unknown>, isWanted: boolean): void {
  useEffect(() => {
    // A new request would replace a slow request, whose error would never be shown.
    if (isAsking || !isWanted) return undefined;
    const timer = setInterval(() => {
      if (document.visibilityState === 'visible') again();
    }, pollMs);
    return () => clearInterval(timer);
  }, [again, isAsking, isWanted]);
}

function useRequest<Data>(read: () => Promise<Data>, name: string, variables: object): Asked<Data> {
  const [result, setResult] = useState<{ key: string; round: number; data?: Data; problem?: ApiError }>({
    key: '',
    round: 0,
  });
  const [round, setRound] = useState(0);
  const key = JSON.stringify(variables);
  useEffect(() => {
    let wanted = true;
    read()
      .then((data) => wanted && setResult({ key, round, data }))
      .catch((error: unknown) => {
        if (!wanted) return;
        const problem = apiErrorOf(error);
        if (rejectsToken(problem.code)) return signOut(problem.message);
        // An error replaces the data, and would close an open dialog. So a temporary error is hidden while a dialog is
        // open; a later poll shows the error if it lasts.
        const keepsData = problem.retryable && hasDialog();
        setResult((before) =>
          keepsData && before.key === key && before.data !== undefined ? { ...before, round } : { key, round, problem },
        );
      });
    return () => {
      wanted = false;
    };
  }, [name, key, round]);
  const again = useCallback(() => setRound((before) => before + 1), []);
  const current = result.key === key ? result : undefined;
  return { data: current?.data, problem: current?.problem, isAsking: current?.round !== round, again };
}
