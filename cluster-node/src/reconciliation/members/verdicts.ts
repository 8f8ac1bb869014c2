/**
 * Decides from the votes of the other members whether a node erases a message, fetches one again, or removes one from
 * the archive. Each function gets one vote for every other member, including members that are down. Whether a member is
 * a voter of the work queues does not matter here.
 */

import { isMajority } from '../../replication/core/members/majority.ts';
import {
  hasConfirmedErasure,
  hasOnlyHash,
  isAuthoritative,
  isAuthoritativeOnceCurrent,
  isSilent,
  keepsMessage,
  type Vote,
} from './vote.ts';

/**
 * Decides on a message that this node's rules keep, but whose erasure it may have missed. Only `give-up` erases it. It
 * is `undecided` while a later vote can settle the question, and `disputed` if only an operator can.
 */
export function verdictOnMessage(votes: readonly Vote[]): 'keep' | 'give-up' | 'undecided' | 'disputed' {
  if (votes.filter(keepsMessage).some(isAuthoritative)) return 'keep';
  if (isMajorityOfAll(votes, countsForGivingUp)) return 'give-up';
  if (votes.length === 0 || votes.some(isSilent)) return 'undecided';
  // After a long partition, no member is authoritative. The message stays if no member knows of a reason to erase it.
  if (!votes.some(knowsReasonToErase)) return 'keep';
  return maySettleLater(votes) ? 'undecided' : 'disputed';
}

/** This node is a member too, and counts against the majority. So one of two nodes never outvotes the other. */
function isMajorityOfAll(votes: readonly Vote[], counts: (vote: Vote) => boolean): boolean {
  return isMajority(votes.filter(counts).length, votes.length + 1);
}

function countsForGivingUp(vote: Vote): boolean {
  // A member that has not searched for its own stale messages yet may have erased this message wrongly: under a rule by
  // size or key, one of its stale messages may have displaced this message.
  const hasCompared = vote.comparison !== 'due';
  return hasConfirmedErasure(vote) && isOfUnforkedLog(vote) && hasCompared && vote.isCurrent;
}

function isOfUnforkedLog({ branch }: Vote): boolean {
  return branch === 'same' || branch === 'same-with-fork-elsewhere';
}

function knowsReasonToErase(vote: Vote): boolean {
  return hasConfirmedErasure(vote) || (hasOnlyHash(vote) && vote.isFinal);
}

function maySettleLater(votes: readonly Vote[]): boolean {
  // If a majority has only the hash, and one of these members has confirmed the erasure, the others can follow it and
  // confirm too. Their votes would then make a majority for erasing.
  const mayGetMajority = votes.some(hasConfirmedErasure) && isMajorityOfAll(votes, hasOnlyHash);
  const mayGetAuthoritativeVote = votes.filter(keepsMessage).some(({ comparison }) => comparison === 'done');
  const mayChangeRules = votes.some(({ hasSameRules }) => !hasSameRules);
  return mayGetMajority || mayGetAuthoritativeVote || mayChangeRules;
}

/**
 * Turns a member's confirmed hash-only entry into a vote for giving up, without the other conditions of
 * `countsForGivingUp`. Use it only for a local log that ends inside the member's pruned range. A pruned range has no
 * roots that could prove a branch, and the member may be unable to compare until this node has caught up. In return,
 * the caller must set the messages aside before it erases them.
 */
export function asVoteOnPrunedRange(vote: Vote): Vote {
  const comparison = vote.comparison === 'due' ? 'awaiting-votes' : vote.comparison;
  return { ...vote, comparison, branch: 'same', isCurrent: true };
}

/**
 * Decides on an unconfirmed hash-only entry of this node. A confirmed hash-only entry may be pruned, and counts in the
 * polls of others.
 */
export function verdictOnHashOnlyEntry(votes: readonly Vote[]): 'fetch' | 'confirm' | 'undecided' {
  const keepers = votes.filter(keepsMessage);
  if (keepers.some(isAuthoritative)) return 'fetch';
  if (keepers.some(isAuthoritativeOnceCurrent) || votes.some(isSilent)) return 'undecided';

  // The members that still keep the message have other rules, or may have missed the erasure. This node must not wait
  // for a member that may have missed the erasure, because that member waits for this node's vote.
  const confirming = votes.filter(hasConfirmedErasure);
  if (confirming.some(({ branch }) => branch === 'same')) return 'confirm';
  // The vote of a member with an open fork does not outweigh a member that keeps the message and may become
  // authoritative once it has compared its messages.
  if (keepers.some(({ comparison }) => comparison === 'due')) return 'undecided';
  if (confirming.some(isOfUnforkedLog)) return 'confirm';

  const isGoneEverywhere = keepers.length === 0 && votes.every(({ hasSameRules }) => hasSameRules);
  return isGoneEverywhere ? 'confirm' : 'undecided';
}

/**
 * Whether this node may treat a hash-only entry as verified, and so own slots again. The hash-only entry stays
 * unconfirmed. The member that has sent the hash-only entry need not respond, or that member could pause all other
 * nodes by failing just afterwards.
 */
export function isVerified(votes: readonly Vote[], hasSentOnlyHash: (name: string) => boolean): boolean {
  const mayKeep = (vote: Vote): boolean => keepsMessage(vote) || (isSilent(vote) && !hasSentOnlyHash(vote.name));
  return !votes.some(mayKeep) || votes.some(verifies);
}

function verifies({ copy, branch }: Vote): boolean {
  return branch !== 'unproven' && (copy === 'confirmed-hash-only' || copy === 'unconfirmed-hash-only');
}

/**
 * Whether a member with this node's rules has erased the very same entry. If the entry was a job, that job is settled.
 */
export function isRightlyErased(votes: readonly Vote[]): boolean {
  return votes.some((vote) => hasConfirmedErasure(vote) && vote.branch !== 'unproven');
}

/**
 * Whether no other member can need the archive's copy of a message. A hash-only entry in another branch does not show
 * that.
 */
export function isErasedEverywhere(votes: readonly Vote[]): boolean {
  return votes.every((vote) => hasOnlyHash(vote) && vote.branch !== 'unproven');
}
