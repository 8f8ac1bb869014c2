import type { LogPosition } from '../../../log/log-position.ts';
import type { Decision } from '../delivery/decision.ts';
import type { Message } from '../message.ts';
import { compareTokens, noReplay } from '../records/records.ts';
import { type Ending, type JobResult, type ResultPorts, resultOf } from './job-result.ts';

/**
 * Returns the results that have to be written before the records of a decision. `done`: the messages that workers have
 * completed.
 */
export function newResults(ports: ResultPorts, done: readonly Message[], decision: Decision): JobResult[] {
  const { state } = ports;
  const results: JobResult[] = [];
  const add = (job: LogPosition, ending: Ending): void => {
    if (!ports.results.isErased(job)) results.push(resultOf(ports, job, ending));
  };
  const wasReplayed = compareTokens(state.replay, noReplay) !== 0;
  for (const { position, failures: attempts, lease } of done) {
    if (position.repetition !== undefined) continue;
    if (position.keepsResult === true || state.rules.keepsResults === true) {
      add(position, { state: 'done', attempts, value: lease?.result });
    } else if (wasReplayed && ports.results.resultsOf(state.group, position).length > 0) {
      // The job has a result from before a replay, such as `dead`, which would stay the latest without a new result.
      add(position, { state: 'done', attempts });
    }
  }
  for (const { attempts, reason, runMs, ...job } of decision.deadLetters) {
    const isLast = ({ position }: Message): boolean => position.origin === job.origin && position.seq === job.seq;
    if (runMs === undefined || decision.settled.some(isLast)) add(job, { state: 'dead', attempts, reason });
  }
  return results;
}
