import { auditors } from './auditors.ts';
import { firstScreens } from './first-screens.ts';
import { history } from './history.ts';
import { cronJobs } from './jobs/cron-jobs.ts';
import { jobs } from './jobs/jobs.ts';
import { keyedJobs } from './jobs/keyed-jobs.ts';
import { newQueues } from './jobs/new-queues.ts';
import { reminders } from './jobs/reminders.ts';
import { keys } from './keys.ts';
import { locks } from './locks.ts';
import { messages } from './messages.ts';
import { ownWrites } from './own-writes.ts';
import { presence } from './presence.ts';
import { revocations } from './revocations.ts';
import { schemas } from './schemas.ts';
import { seats } from './seats.ts';
import { subscribers } from './subscribers.ts';

export const allCallers = {
  messages,
  history,
  subscribers,
  firstScreens,
  keys,
  locks,
  ownWrites,
  jobs,
  keyedJobs,
  newQueues,
  cronJobs,
  revocations,
  schemas,
  auditors,
  presence,
  seats,
  reminders,
};
export type CallerName = keyof typeof allCallers;

/** Those that come twice have the most to lose. */
export const callerNames = [...(Object.keys(allCallers) as CallerName[]), 'messages', 'keys', 'jobs'] as const;
