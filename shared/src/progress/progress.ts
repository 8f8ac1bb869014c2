/** The progress of work that grows with the store. Terminals, logs and `status` show it in the same words. */
import { z } from 'zod';

export const progressSchema = z.object({
  /** What is done, and to what, such as "checking entries". */
  step: z.string(),
  done: z.int().min(0),
  /** Null if it is unknown. */
  total: z.int().min(0).nullable(),
  /** Present in the last report of a step, whatever its outcome. */
  hasEnded: z.literal(true).optional(),
});
export type Progress = z.infer<typeof progressSchema>;
export type OnProgress = (progress: Progress) => void;

export const ignoreProgress: OnProgress = () => {};

export const estimateSchema = progressSchema.omit({ hasEnded: true }).extend({
  /** The seconds until the end of this step, at its speed so far. Null if that time is unknown. */
  secondsLeft: z.int().min(0).nullable(),
});
export type Estimate = z.infer<typeof estimateSchema>;

/** The step of a node that catches up. `status` has more to say about this step than about other steps. */
export const catchUpStep = 'copying messages';

/** Selects an `Estimate` in GraphQL. */
export const estimateFields = 'step done total secondsLeft';

/** Returns text such as "checking entries: 250000 of 1000000 (25 %), about 3 min left". */
export function describeEstimate({ step, done, total, secondsLeft }: Estimate): string {
  if (total === null) return `${step}: ${done}`;
  const share = total === 0 ? 100 : Math.floor((100 * done) / total);
  return `${step}: ${done} of ${total} (${share} %)${describeTimeLeft(secondsLeft)}`;
}

/** Returns the end of a sentence, such as ", about 3 min left", or nothing if the time is unknown. */
export function describeTimeLeft(secondsLeft: number | null): string {
  return secondsLeft === null ? '' : `, about ${roughDuration(secondsLeft)} left`;
}

function roughDuration(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`;
}
