import type { DataOf } from './graphql.ts';

export type QueueGroup = DataOf<'groups'>['queueGroups']['nodes'][number];

type Unsettled = DataOf<'groupState'>['unsettledMessages'];
export type GroupDetails = Unsettled['group'];
export type Worker = NonNullable<GroupDetails['activity']>['workers'][number];
export type UnsettledMessage = Unsettled['nodes'][number];

export type DeadLetter = DataOf<'deadLetters'>['deadLetters']['nodes'][number];
export type LetterReason = DataOf<'letterSummary'>['deadLetterSummary']['reasons'][number];
export type FoundLetters = DataOf<'letterIds'>['deadLetterIds'];
export type FinishedJob = DataOf<'finishedJobs'>['finishedJobs']['nodes'][number];
export type JobStatus = DataOf<'job'>['job'];
