import { dateAndTime, printable, time } from '../../format.ts';
import { Badge } from '../badge.tsx';
import { JobLink } from './job-link.tsx';

interface WaitingReasonProps {
  readonly group: string;
  readonly why: string;
  readonly until: string | null;
  /** Id of the earlier message with the same key. */
  readonly behind: string | null;
}

/** Says what a job waits for. */
export function WaitingReason({ group, why, until, behind }: WaitingReasonProps) {
  const at = until === null ? 'an unknown time' : momentOf(until);
  switch (why) {
    case 'no-worker':
      return <Badge tone="behind" words="the next worker" />;
    case 'in-flight':
      return (
        <>
          <Badge tone="equal" words="its worker" /> until {at}, or longer
        </>
      );
    case 'retry':
      return (
        <>
          <Badge tone="unreachable" words="the next attempt" /> at {at}
        </>
      );
    case 'scheduled':
      return (
        <>
          <Badge tone="waiting" words="its time" /> {at}
        </>
      );
    case 'key':
      return (
        <>
          <Badge tone="waiting" words="an earlier job" /> with its key
          {behind !== null && (
            <>
              : <JobLink group={group} id={behind} />
            </>
          )}
        </>
      );
    case 'damaged':
      return (
        <>
          <Badge tone="unreachable" words="its repair" />: it is corrupted on the node that delivers it
        </>
      );
    case 'repair':
      return (
        <>
          <Badge tone="waiting" words="the repair" /> of a corrupted message that may have its key, at most until {at}
        </>
      );
    case 'previous-owner':
      return (
        <>
          <Badge tone="waiting" words="a worker" /> that may still have a job with its key, until {at}
        </>
      );
    case 'in-flight-limit':
      return (
        <>
          <Badge tone="unreachable" words="workers to finish" />: they have as many jobs as the group allows
        </>
      );
    case 'rate-limit':
      return (
        <>
          <Badge tone="waiting" words="the rate limit" /> of the group, at least until {at}
        </>
      );
    case 'paused':
      return <Badge tone="unreachable" words="the group to resume" />;
    case 'recording':
      return <Badge tone="equal" words="its result to be stored" />;
    case 'backlog':
      return <Badge tone="waiting" words="many jobs before it" />;
    // Later releases can add reasons.
    default:
      return <Badge tone="waiting" words={printable(why)} />;
  }
}

const dayMs = 24 * 3_600_000;

/** Most jobs wait for seconds or minutes, so the date is left out if it is clear. */
function momentOf(until: string): string {
  return Math.abs(Date.parse(until) - Date.now()) < dayMs ? time(until) : dateAndTime(until);
}
