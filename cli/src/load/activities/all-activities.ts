import type { ActivityKind } from './activity.ts';
import { counters } from './counters.ts';
import { jobs } from './jobs.ts';
import { messages } from './messages.ts';

export const allActivities: readonly ActivityKind[] = [messages, jobs, counters];
