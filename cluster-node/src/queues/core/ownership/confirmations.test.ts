import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Confirmations } from './confirmations.ts';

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
    confirmations.held('node-1', 10);
    confirmations.held('node-4', 10);
    confirmations.held('node-5', 10);
    confirmations.written(1, 10);
    assert.deepEqual(review(), []);
    confirmations.held('node-2', 9);
    assert.deepEqual(review(), []);
    confirmations.held('node-2', 10);
    assert.deepEqual(review(), ['held']);
    assert.equal(confirmations.isConfirming(1), false);
  });

  it('waits while another node may own the slot, and is lost once one does', () => {
    const { confirmations, review } = waiting();
    for (const voter of ['node-1', 'node-2', 'node-3']) confirmations.held(voter, 10);
    confirmations.written(1, 10);
    assert.deepEqual(review(false), []);
    confirmations.stop(2, now);
    assert.deepEqual(review(false), []);
    confirmations.stop(1, now);
    assert.deepEqual(review(), ['lost']);
  });

  it('has failed when the disk refuses it', () => {
    const { confirmations, review } = waiting();
    confirmations.failed(1, now);
    assert.deepEqual(review(), ['failed']);
  });
});
