import type { Replica } from '../../replication/core/replica.ts';
import { unconfirmedEntries, unverifiedEntries } from '../../store/erasure-notes/unconfirmed-entries.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { EntryRange } from '../../store/quarantine.ts';
import type { Members } from '../members/members.ts';
import { isVerified } from '../members/verdicts.ts';
import { hasHashOnlyEntries, hashOnlyEntriesIn } from './hash-only-entries.ts';
import type { OpenCases } from './open-cases.ts';
import { type Search, type WalkParts, walkRange } from './walk-range.ts';

export interface VerificationParts extends WalkParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly members: Pick<Members, 'newStatusPoll' | 'isAlone'>;
  readonly replica: Pick<Replica, 'hasSentOnlyHash'>;
}

/**
 * Asks the other members to *verify* this node's unverified hash-only entries: to confirm that those messages are
 * rightly erased. This function fetches nothing. If a member still keeps the message, the entry can stay unverified
 * until `HashOnlySearch` has refetched the body. Repeat the call after a pause while any entry is unverified.
 */
export async function askToVerify(parts: VerificationParts, openCases: OpenCases, stop: AbortSignal): Promise<void> {
  const { store, members, replica } = parts;
  if (unverifiedEntries.hasNew(store.flushed)) await store.maintain((batch) => unverifiedEntries.take(batch));
  const search: Search = {
    statusPoll: members.newStatusPoll(),
    isRelevant: hasHashOnlyEntries,
    async decide(part) {
      const open = hashOnlyEntriesIn(part).filter(
        (seq) => !isVerified(part.poll.votesOn(seq), (name) => replica.hasSentOnlyHash(name, part.origin, seq)),
      );
      for (const seq of open) openCases.addHashOnlyEntry(part.poll.votesOn(seq));
      return open;
    },
  };
  for (const unverified of unverifiedEntries.taken(store.flushed)) {
    const open = members.isAlone
      ? undefined
      : overlap(unverified, unconfirmedEntries.rangeIn(store.flushed, unverified.origin));
    const rest = open && (await walkRange(parts, search, open, stop));
    await store.maintain((batch) => unverifiedEntries.endCheck(batch, unverified.origin, rest));
  }
}

function overlap(one: EntryRange, other: EntryRange | undefined): EntryRange | undefined {
  if (other === undefined) return undefined;
  const firstSeq = Math.max(one.firstSeq, other.firstSeq);
  const endSeq = Math.min(one.endSeq, other.endSeq);
  return { origin: one.origin, firstSeq, endSeq };
}
