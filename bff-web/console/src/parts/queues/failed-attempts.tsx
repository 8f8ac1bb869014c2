import { usePolledQuery } from '../../api/use-query.ts';
import { dateAndTime } from '../../format.ts';
import { Body } from '../body.tsx';
import { ErrorNotice } from '../error-notice.tsx';
import { Untrusted } from '../untrusted.tsx';

interface FailedAttemptsProps {
  readonly group: string;
  readonly id: string;
  /** A job without failed attempts can have stack traces too, of an earlier run or from before a replay. */
  readonly hasFailed: boolean;
}

/** The stack traces of a job. Only the newest is open, because the others mostly repeat it. */
export function FailedAttempts({ group, id, hasFailed }: FailedAttemptsProps) {
  const { data, problem } = usePolledQuery('failedAttempts', { group, id });
  if (!hasFailed && data?.failedAttempts[0] === undefined) return null;
  return (
    <section class="card" aria-labelledby="stacks-title">
      <h2 id="stacks-title">Stack traces</h2>
      <ErrorNotice problem={problem} />
      {data?.failedAttempts.length === 0 && <p class="note">No worker has sent a stack trace for this job.</p>}
      {data?.failedAttempts.map(({ attempt, failedAt, worker, stack }, i) => (
        <details key={`${attempt} ${failedAt}`} class="attempt" open={i === 0}>
          <summary>
            Attempt {attempt} failed at {dateAndTime(failedAt)}, in <Untrusted text={worker} />
          </summary>
          <Body text={stack} />
        </details>
      ))}
    </section>
  );
}
