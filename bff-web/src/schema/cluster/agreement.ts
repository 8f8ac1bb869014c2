import type { Agreement, HashOnlyReport, StaleMessagesReport } from '@grapevine/shared/contracts/cluster/agreement.ts';
import { builder } from '../builder.ts';

const waitsFor = {
  description: 'The members that do not respond, have other rules, or have to compare their own messages first.',
};

const WrongClockType = builder.objectRef<Agreement['wrongClocks'][number]>('WrongClock').implement({
  description: 'A member whose clock is more than 30 s from those of most.',
  fields: (t) => ({
    node: t.exposeID('node'),
    aheadSeconds: t.exposeFloat('aheadSeconds', { description: 'Negative if it is behind.' }),
  }),
});

const StaleMessagesType = builder.objectRef<StaleMessagesReport>('Leftovers').implement({
  description: 'A node may show erased messages, because it has missed entries that are gone everywhere.',
  fields: (t) => ({
    messages: t.expose('messages', {
      type: 'BigInt',
      description: 'The messages that it has found to be erased at some members, but not at a majority.',
    }),
    erasedAt: t.exposeIDList('erasedAt', { description: 'Those members.' }),
    waitsFor: t.exposeIDList('waitsFor', waitsFor),
    needsDecision: t.exposeBoolean('needsDecision', {
      description: 'Whether an operator has to act: no majority is possible, or the messages cannot be set aside.',
    }),
  }),
});

const HashOnlyType = builder.objectRef<HashOnlyReport>('Holes').implement({
  description: 'A node may lack messages of which it has the hashes, because it or its source erased them too early.',
  fields: (t) => ({
    messages: t.expose('messages', {
      type: 'BigInt',
      description: 'The messages that it has found at other members, and cannot fetch yet.',
    }),
    pruned: t.expose('pruned', {
      type: 'BigInt',
      description: 'Those of them that it can never fetch, because it has pruned them.',
    }),
    keptAt: t.exposeIDList('keptAt', { description: 'The members that keep them.' }),
    waitsFor: t.exposeIDList('waitsFor', waitsFor),
  }),
});

export const AgreementType = builder.objectRef<Agreement>('Agreement').implement({
  description: 'What a node reports about differences between members that equal roots do not show.',
  fields: (t) => ({
    wrongClocks: t.expose('wrongClocks', { type: [WrongClockType], description: 'Can include this node.' }),
    otherRules: t.exposeIDList('otherRules', {
      description: 'The members whose `retention` or `pruneAfterSeconds` differs from this node’s.',
    }),
    leftovers: t.expose('leftovers', { type: StaleMessagesType, nullable: true }),
    holes: t.expose('holes', { type: HashOnlyType, nullable: true }),
  }),
});
