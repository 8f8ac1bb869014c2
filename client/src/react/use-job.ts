import type { NarrowedJobStatus } from '../connect.ts';
import type { JobPartOf } from '../declared-types.ts';
import { keepTrying } from '../reading/keep-trying.ts';
import { useGrapevine } from './provider.ts';
import { following } from './store.ts';
import { useStore } from './use-store.ts';

/**
 * The state, progress and result of a job, live. `status` is undefined until it is known, and without an `id`.
 *
 * @example
 * const { status } = useJob<string, number>('exports', id);
 * return status?.state === 'done' ? <a href={status.result}>Download</a> : <progress value={status?.progress} />;
 */
export function useJob<Result = unknown, Progress = unknown, Group extends string = string>(
  group: Group,
  id: string | undefined,
): {
  readonly status:
    | NarrowedJobStatus<JobPartOf<Group, 'result', Result>, JobPartOf<Group, 'progress', Progress>>
    | undefined;
  readonly error: Error | undefined;
} {
  type Status = NarrowedJobStatus<JobPartOf<Group, 'result', Result>, JobPartOf<Group, 'progress', Progress>>;
  const client = useGrapevine();
  const { value, error } = useStore<Status>(
    id ? ['job', group, id] : undefined,
    following(async (show, signal) => {
      const job = client.queue<string>(group).job(id ?? '');
      await keepTrying(async () => {
        for await (const status of job.updates({ signal })) show(status as Status);
      }, signal);
    }),
  );
  return { status: value, error };
}
