import type { DiskUsage, PruningReport } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { builder } from '../builder.ts';

export const DiskUsageType = builder.objectRef<DiskUsage>('DiskUsage').implement({
  description: 'What takes the space of a node’s database, measured every few seconds.',
  fields: (t) => ({
    messagesBytes: t.exposeFloat('messagesBytes', { description: 'Messages, and what remains of expired ones.' }),
    proofsBytes: t.exposeFloat('proofsBytes', { description: 'The Merkle trees and heads of the logs.' }),
    indexesBytes: t.exposeFloat('indexesBytes', { description: 'Indexes of topics, ids and idempotency keys.' }),
    otherBytes: t.exposeFloat('otherBytes', { description: 'The current state of keys, and the node’s own records.' }),
    reusableBytes: t.exposeFloat('reusableBytes', { description: 'Free pages inside the database’s file.' }),
    roomBytes: t.exposeFloat('roomBytes', {
      nullable: true,
      description: 'Free space and free pages, without the reserve; null if the file system does not report its space.',
    }),
    growthBytesPerDay: t.exposeFloat('growthBytesPerDay', {
      nullable: true,
      description: 'Measured over a day at most; null for ten minutes after a start or a catch-up.',
    }),
    daysUntilFull: t.exposeFloat('daysUntilFull', {
      nullable: true,
      description:
        'Until the node refuses new messages; null if the data does not grow, or room or growth are unknown.',
    }),
  }),
});

const HoldUpType = builder.objectRef<PruningReport['heldUpBy'][number]>('PruningHoldUp').implement({
  description: 'A member for which pruning waits.',
  fields: (t) => ({
    node: t.exposeID('node'),
    reason: t.exposeString('reason', {
      description: '`behind` if it lacks messages, `unreachable`, `earlier-release`, `other-rules` or `forked`.',
    }),
  }),
});

export const PruningType = builder.objectRef<PruningReport>('Pruning').implement({
  description: 'How a node removes what remains of expired and erased messages.',
  fields: (t) => ({
    afterSeconds: t.exposeFloat('afterSeconds', { description: 'The value of `node.pruneAfterSeconds`.' }),
    prunedEntries: t.expose('prunedEntries', { type: 'BigInt', description: 'Since the node started.' }),
    heldUpBy: t.expose('heldUpBy', { type: [HoldUpType] }),
  }),
});
