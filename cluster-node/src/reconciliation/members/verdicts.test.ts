/**
 * The verdicts destroy data, so these tests try every vote that each of the two peers in a cluster of three can give.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import {
  asVoteOnPrunedRange,
  isErasedEverywhere,
  isRightlyErased,
  isVerified,
  verdictOnHashOnlyEntry,
  verdictOnMessage,
} from './verdicts.ts';

const values = {
  copy: ['kept', 'confirmed-hash-only', 'unconfirmed-hash-only', 'unverified-hash-only', 'not-received', 'no-response'],
  branch: ['same', 'same-with-fork-elsewhere', 'same-with-fork-here', 'unproven'],
  comparison: ['due', 'awaiting-votes', 'done'],
  hasSameRules: [true, false],
  isCurrent: [true, false],
  isFinal: [true, false],
};

function votesOf(name) {
  return Object.entries(values).reduce(
    (votes, [field, choices]) => votes.flatMap((vote) => choices.map((choice) => ({ ...vote, [field]: choice }))),
    [{ name }],
  );
}

const [votesOfB, votesOfC] = [votesOf('b'), votesOf('c')];

function forAllPairs(holds) {
  for (const b of votesOfB) {
    for (const c of votesOfC) if (!holds([b, c])) assert.fail(inspect([b, c]));
  }
}

const keeps = ({ copy }) => copy === 'kept';
const isSilent = ({ copy }) => copy === 'no-response';
const lacksBody = ({ copy }) => copy.endsWith('-hash-only');
const hasProvenBranch = ({ branch }) => branch !== 'unproven';
const hasNoForkHere = ({ branch }) => branch === 'same' || branch === 'same-with-fork-elsewhere';
const hasConfirmed = ({ copy }) => copy === 'confirmed-hash-only';
const keepsRightly = (vote) => keeps(vote) && vote.hasSameRules && vote.comparison === 'done';
const isAuthoritative = (vote) => keepsRightly(vote) && vote.isCurrent;
const sentByNobody = () => false;

test('the order of the votes changes no verdict', () => {
  const verdicts = [verdictOnMessage, verdictOnHashOnlyEntry, isRightlyErased, isErasedEverywhere];
  for (const verdict of [...verdicts, (votes) => isVerified(votes, (name) => name === 'b')]) {
    forAllPairs(([b, c]) => verdict([b, c]) === verdict([c, b]));
  }
});

test('a message is given up exactly if both peers have confirmed its erasure in the same branch, and are up to date', () => {
  const supportsErasure = (vote) =>
    hasConfirmed(vote) && hasNoForkHere(vote) && vote.comparison !== 'due' && vote.isCurrent;
  forAllPairs((votes) => (verdictOnMessage(votes) === 'give-up') === votes.every(supportsErasure));
});

test('a node never gives up a message on its own word, or on that of its only peer', () => {
  assert.equal(verdictOnMessage([]), 'undecided');
  for (const vote of votesOfB) assert.notEqual(verdictOnMessage([vote]), 'give-up', inspect(vote));
});

test('one authoritative member keeps a message against a majority of five', () => {
  const erased = votesOfC.find((vote) => verdictOnMessage([vote, vote]) === 'give-up');
  for (const vote of votesOfB) {
    assert.equal(
      verdictOnMessage([erased, erased, erased, vote]),
      isAuthoritative(vote) ? 'keep' : 'give-up',
      inspect(vote),
    );
  }
});

test('a message is settled as kept by an authoritative member, or if all respond and none knows of its erasure', () => {
  const knowsOfErasure = (vote) => hasConfirmed(vote) || (lacksBody(vote) && vote.isFinal);
  forAllPairs((votes) => {
    const isKept = votes.some(isAuthoritative) || !votes.some((vote) => isSilent(vote) || knowsOfErasure(vote));
    return (verdictOnMessage(votes) === 'keep') === isKept;
  });
});

test('an operator is asked only if no later vote can settle the question', () => {
  forAllPairs((votes) => {
    const verdict = verdictOnMessage(votes);
    if (verdict === 'keep' || verdict === 'give-up') return true;
    const mayStillErase = votes.every(lacksBody) && votes.some(hasConfirmed);
    const mayChange = votes.some((vote) => isSilent(vote) || !vote.hasSameRules || keepsRightly(vote));
    return verdict === (mayStillErase || mayChange ? 'undecided' : 'disputed');
  });
});

test('at the end of an overtaken log, two confirmations are enough, and nothing less', () => {
  forAllPairs(
    (votes) => (verdictOnMessage(votes.map(asVoteOnPrunedRange)) === 'give-up') === votes.every(hasConfirmed),
  );
});

test('a missing body is fetched exactly if an authoritative member keeps it', () => {
  forAllPairs((votes) => (verdictOnHashOnlyEntry(votes) === 'fetch') === votes.some(isAuthoritative));
});

test('an erasure is not confirmed while a peer is silent, or may keep the message rightly', () => {
  forAllPairs(
    (votes) => verdictOnHashOnlyEntry(votes) !== 'confirm' || !votes.some((one) => isSilent(one) || keepsRightly(one)),
  );
});

test('otherwise, an erasure is confirmed by a peer that has confirmed it, or if the same rules keep it nowhere', () => {
  forAllPairs((votes) => {
    if (votes.some((vote) => isSilent(vote) || keepsRightly(vote))) return true;
    const keeperHasToCompare = votes.some((vote) => keeps(vote) && vote.comparison === 'due');
    const isTrusted = (vote) => (keeperHasToCompare ? vote.branch === 'same' : hasNoForkHere(vote));
    const isGoneEverywhere = votes.every((vote) => !keeps(vote) && vote.hasSameRules);
    const isConfirmed = votes.some((vote) => hasConfirmed(vote) && isTrusted(vote)) || isGoneEverywhere;
    return verdictOnHashOnlyEntry(votes) === (isConfirmed ? 'confirm' : 'undecided');
  });
});

test('a node decides for the cluster again once a peer supports its erasure, or no peer can have the message', () => {
  const supports = (vote) => hasProvenBranch(vote) && (hasConfirmed(vote) || vote.copy === 'unconfirmed-hash-only');
  forAllPairs((votes) => {
    const isNowhere = !votes.some((vote) => keeps(vote) || isSilent(vote));
    return isVerified(votes, sentByNobody) === (isNowhere || votes.some(supports));
  });
});

test('the silence of the peer that has sent an entry without its body holds nobody up', () => {
  const sentByB = (name) => name === 'b';
  forAllPairs(([b, c]) => isVerified([b, c], sentByB) === isVerified(isSilent(b) ? [c] : [b, c], sentByNobody));
});

test('a job is settled only by an erasure that is confirmed for the very same entry', () => {
  forAllPairs((votes) => isRightlyErased(votes) === votes.some((vote) => hasConfirmed(vote) && hasProvenBranch(vote)));
});

test('a body leaves the archive only if both peers lack the very same entry’s body', () => {
  forAllPairs((votes) => isErasedEverywhere(votes) === votes.every((vote) => lacksBody(vote) && hasProvenBranch(vote)));
});
