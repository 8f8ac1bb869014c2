import { useCallback } from 'react';
import type { JobStatus } from '../connect.ts';
import { keepTrying } from './keep-trying.ts';
import { useGrapevine } from './provider.ts';
import { type Follow, useLive } from './use-live.ts';

/** The state, progress and result of a job, live. `status` is undefined until it is known, and without an `id`. */
export function useJob<Result = unknown, Progress = unknown>(
  group: string,
  id: string | undefined,
): { readonly status: JobStatus<Result, Progress> | undefined; readonly error: Error | undefined } {
  const client = useGrapevine();
  const follow = useCallback<Follow<JobStatus<Result, Progress>>>(
    async (show, signal) => {
      if (id === undefined) return;
      const job = client.queue(group).job<Result, Progress>(id);
      await keepTrying(async () => {
        for await (const status of job.updates({ signal })) show(status);
      }, signal);
    },
    [client, group, id],
  );
  const { value, error } = useLive(follow);
  return { status: value, error };
}
