import { deadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { ask } from '../../api/graphql.ts';
import { type May, useMay } from '../../api/permissions.ts';
import { shortId } from '../../format.ts';
import { ConfirmedAction } from '../confirmed-action.tsx';

interface LetterActionsProps {
  readonly group: string;
  /** Id of the dead letter, and of the job that failed. */
  readonly id: string;
  readonly jobId: string;
  /** The topic of that job. */
  readonly topic: string;
  /** Called with a sentence that says what was done. */
  readonly onDone: (outcome: string) => void;
}

export function mayDiscard(may: May, group: string): boolean {
  return may('queues:work', deadLetterTopic(group));
}

export function mayRedrive(may: May, group: string, topics: readonly string[]): boolean {
  return mayDiscard(may, group) && may('queues:work', group) && topics.every((topic) => may('messages:write', topic));
}

/** Buttons that redrive or discard one dead letter, as far as the operator may. */
export function LetterActions({ group, id, jobId, topic, onDone }: LetterActionsProps) {
  const may = useMay();
  const job = shortId(jobId);
  return (
    <>
      {mayRedrive(may, group, [topic]) && (
        <ConfirmedAction
          label="Redrive…"
          fullLabel={`Redrive ${job}…`}
          title="Redrive this dead letter?"
          action="Redrive"
          busy="Redriving…"
          run={async () => void (await ask('redriveOne', { group, id }))}
          onDone={() => onDone(`Redrove ${job} as a new job.`)}
        >
          <p>It is published to its topic once more, with you as the author. Other groups skip it.</p>
        </ConfirmedAction>
      )}
      {mayDiscard(may, group) && (
        <ConfirmedAction
          label="Discard…"
          fullLabel={`Discard ${job}…`}
          title="Discard this dead letter?"
          action="Discard"
          busy="Discarding…"
          isDangerous
          run={async () => void (await ask('discard', { group, id }))}
          onDone={() => onDone(`Discarded ${job}.`)}
        >
          <p>
            It leaves the list of dead letters and does not run again. The message stays in its topic until it is
            erased.
          </p>
        </ConfirmedAction>
      )}
    </>
  );
}
