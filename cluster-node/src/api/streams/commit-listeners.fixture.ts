import type { TestContext } from 'node:test';
import { CommitWaiters } from '../../node/commit-waiters.ts';

/** Returns the listeners that begin to listen for the commits of a node from now on, until they stop. */
export function commitListeners(t: TestContext): ReadonlySet<unknown> {
  const listeners = new Set<unknown>();
  const { onCommit } = CommitWaiters.prototype;
  t.mock.method(CommitWaiters.prototype, 'onCommit', function (this: CommitWaiters, listener: () => void) {
    const stop = onCommit.call(this, listener);
    listeners.add(listener);
    return () => {
      listeners.delete(listener);
      stop();
    };
  });
  return listeners;
}
