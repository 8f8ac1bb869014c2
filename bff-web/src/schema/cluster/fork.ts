import type { Fork, ForkSide } from '@grapevine/shared/contracts/node-api.ts';
import { builder } from '../builder.ts';
import { SignedHeadType } from './inclusion-proof.ts';

const ForkSideType = builder.objectRef<ForkSide>('ForkSide').implement({
  description: 'One side of a fork: the head that a node reported for a log, and the proof for it.',
  fields: (t) => ({
    id: t.exposeID('id', { description: 'Id of the first entry that differs.' }),
    head: t.expose('head', { type: SignedHeadType }),
    root: t.exposeString('root', { description: 'Root over the entries up to the size of the comparison.' }),
    path: t.exposeStringList('path', {
      description: 'Proves that the head’s log begins with these entries (RFC 6962 section 2.1.2).',
    }),
  }),
});

export const ForkType = builder.objectRef<Fork>('Fork').implement({
  description: 'Two different histories that one origin has signed. The data proves the fork to third parties.',
  fields: (t) => ({
    origin: t.exposeID('origin'),
    seq: t.expose('seq', { type: 'BigInt', description: 'The first entry that differs.' }),
    size: t.expose('size', {
      type: 'BigInt',
      description: 'The size at which the logs were compared: that of the shorter log.',
    }),
    own: t.expose('own', { type: ForkSideType }),
    other: t.expose('other', { type: ForkSideType }),
    peer: t.exposeID('peer', { description: 'The node that reported the other side.' }),
    foundAt: t.expose('foundMs', { type: 'DateTime' }),
    endedAt: t.expose('endedMs', {
      type: 'DateTime',
      nullable: true,
      description: 'Null while the fork is open.',
    }),
  }),
});
