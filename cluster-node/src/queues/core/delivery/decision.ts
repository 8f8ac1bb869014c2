import type { Now } from '../../../replication/core/ports.ts';
import type { DeadLetter, DeliveryOutcome } from '../events.ts';
import type { GroupPorts } from '../group-ports.ts';
import type { Message } from '../message.ts';
import type { Failure, GroupRecord, GroupRules } from '../records/records.ts';
import type { JobCopies } from '../waiting/job-copies.ts';
import { maxRetryDelayMs } from '../waiting/retry-delay.ts';

/**
 * When a repeated message has fallen behind, its oldest missed run is delivered, and then only the runs of the last
 * five minutes. That is long enough for a failed worker and the restart of a machine, and short enough that a job that
 * runs each second has at most 300 runs to make up for.
 */
const catchUpMs = 300_000;

/**
 * Messages that workers do not have any more, by how they ended. A repeated message that is `done` gets its next run; a
 * repeated message that is `gone` does not.
 */
export type Ended = Readonly<{ gone: readonly Message[]; done: readonly Message[]; failed: readonly FailedMessage[] }>;

/** A message that was not processed. */
export interface FailedMessage {
  readonly message: Message;
  /** Failed attempts, including this attempt. */
  readonly attempts: number;
  readonly reason: string;
  /** Whether there are no more attempts, whatever the group's rules allow. */
  readonly isFinal: boolean;
  /** Whether the worker has asked to get the message again later, without having failed. */
  readonly isPostponed?: boolean;
  /** Whether a repeated message has no more runs either. */
  readonly endsRepetition?: boolean;
  /** Time until the next attempt, if there is one. */
  readonly delayMs: number;
}

/**
 * Applies the worker's report to a failure: `reject` makes it final, and `retry` can set the delay or postpone the
 * message without counting the attempt.
 */
export function asReported(
  failure: FailedMessage,
  outcome: Extract<DeliveryOutcome, { reason: string }>,
): FailedMessage {
  if (outcome.kind === 'reject') return { ...failure, isFinal: true };
  const { delayMs = failure.delayMs, isPostponed = false } = outcome;
  return { ...failure, delayMs, isPostponed, attempts: isPostponed ? failure.message.failures : failure.attempts };
}

/** Whether a failure makes its message a dead letter. */
export function isLastAttempt({ attempts, isFinal, isPostponed }: FailedMessage, { maxAttempts }: GroupRules): boolean {
  return isFinal || (attempts >= maxAttempts && isPostponed !== true);
}

/** What becomes of some messages, and the records that say so. */
export interface Decision {
  /** Never delivered again. */
  readonly settled: readonly Message[];
  readonly retried: readonly { readonly message: Message; readonly failure: Failure }[];
  readonly records: readonly GroupRecord[];
  readonly deadLetters: readonly DeadLetter[];
}

export function decide(ports: GroupPorts, copies: JobCopies, { gone, done, failed }: Ended, now: Now): Decision {
  const { group, rules, replay } = ports.state;
  const settled = [...gone];
  const retried: { message: Message; failure: Failure }[] = [];
  const deadLetters: DeadLetter[] = [];
  /** Ends the current run of a message: schedules the next run if there is one, and otherwise settles the message. */
  const end = (message: Message): void => {
    const { origin, seq } = message.position;
    const runMs = nextRunMs(ports, message, now);
    const failure = { origin, seq, runMs, attempts: 0, retryAtMs: runMs, reason: '' };
    if (Number.isFinite(runMs)) retried.push({ message, failure });
    else settled.push(message);
  };
  for (const message of done) end(message);
  for (const one of failed) {
    const { message, attempts, reason, endsRepetition, delayMs } = one;
    const { origin, seq } = message.position;
    if (isLastAttempt(one, rules)) {
      if (endsRepetition === true) settled.push(message);
      else end(message);
      const letter = { group, origin, seq, reason, attempts };
      deadLetters.push(message.position.repetition === undefined ? letter : { ...letter, runMs: message.runMs });
    } else {
      const waitMs = Math.min(maxRetryDelayMs, delayMs);
      const retryAtMs = Math.ceil(now.wallMs + waitMs);
      retried.push({ message, failure: { origin, seq, runMs: message.runMs, attempts, retryAtMs, reason } });
    }
  }
  const records = copies.settlementOf(settled);
  if (retried.length > 0)
    records.push({ kind: 'retry', group, replay, failures: retried.map(({ failure }) => failure) });
  return { settled, retried, records, deadLetters };
}

/** Returns the next time at which a message is repeated; infinite if there is none. */
function nextRunMs({ reader, isGone }: GroupPorts, { position, runMs }: Message, now: Now): number {
  if (position.repetition === undefined) return Number.POSITIVE_INFINITY;
  const nextMs = reader.nextRunMs(position.repetition, Math.max(runMs, now.wallMs - catchUpMs));
  return isGone(position, nextMs) ? Number.POSITIVE_INFINITY : nextMs;
}
