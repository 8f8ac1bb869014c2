import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Confirmations } from './confirmations.ts';
import { bitOf } from './slots.ts';

const now = { monotonicMs: 0, wallMs: 0 };

/** A record in slot 1 that waits for two of three voters, and what became of it. */
function waiting() {
  const confirmations = new Confirmations(['node-1', 'node-2', 'node-3']);
  const results: string[] = [];
  confirmations.add(1, 1, (confirmation) => results.push(confirmation));
  const review = (mayConfirm = true): readonly string[] => {
    confirmations.review(() => mayConfirm, now);
    return results;
  };
  return { confirmations, review };
}

describe('a record that has to be confirmed', () => {
  it('needs a majority of the voters, not of any nodes', () => {
    const { confirmations, review } = waiting();
    confirmations.endorsed('node-1', { size: 10, slots: bitOf(1) });
    confirmations.endorsed('node-4', { size: 10, slots: bitOf(1) });
    confirmations.endorsed('node-5', { size: 10, slots: bitOf(1) });
    confirmations.written(1, 10);
    assert.deepEqual(review(), []);
    confirmations.endorsed('node-2', { size: 9, slots: bitOf(1) });
    assert.deepEqual(review(), []);
    confirmations.endorsed('node-2', { size: 10, slots: bitOf(1) });
    assert.deepEqual(review(), ['held']);
    assert.equal(confirmations.isConfirming(1, 0), false);
  });

  it('no longer counts the endorsement of a voter that is gone, and may have lost its disk', () => {
    const { confirmations, review } = waiting();
    confirmations.written(1, 10);
    confirmations.endorsed('node-2', { size: 10, slots: bitOf(1) });
    confirmations.keepEndorsementsOf(['node-1', 'node-3']);
    confirmations.endorsed('node-3', { size: 10, slots: bitOf(1) });
    assert.deepEqual(review(), []);
    confirmations.endorsed('node-2', { size: 10, slots: bitOf(1) });
    assert.deepEqual(review(), ['held']);
  });

  it('waits while another node may own the slot, and is lost once one does', () => {
    const { confirmations, review } = waiting();
    for (const voter of ['node-1', 'node-2', 'node-3']) confirmations.endorsed(voter, { size: 10, slots: bitOf(1) });
    confirmations.written(1, 10);
    assert.deepEqual(review(false), []);
    confirmations.stop(2, now);
    assert.deepEqual(review(false), []);
    confirmations.stop(1, now);
    assert.deepEqual(review(), ['lost']);
  });

  it('needs more than copies, and asks once for the votes that they lack', () => {
    const { confirmations, review } = waiting();
    confirmations.written(1, 10);
    confirmations.endorsed('node-1', { size: 10, slots: bitOf(1) });
    confirmations.endorsed('node-2', { size: 10, slots: bitOf(2) });
    confirmations.held('node-3', 10);
    assert.deepEqual(review(), []);
    assert.deepEqual(
      [0, 5].map((ms) => confirmations.takeNeedForVotes(ms)),
      [false, true],
    );
    review();
    assert.equal(confirmations.takeNeedForVotes(100), false);
    assert.deepEqual(
      [100, 200].map((ms) => confirmations.isConfirming(1, ms)),
      [true, false],
    );
    confirmations.endorsed('node-3', { size: 10, slots: bitOf(1) });
    assert.deepEqual(review(), ['held']);
  });

  it('has failed when the disk refuses it', () => {
    const { confirmations, review } = waiting();
    confirmations.failed(1, now);
    assert.deepEqual(review(), ['failed']);
  });
});
