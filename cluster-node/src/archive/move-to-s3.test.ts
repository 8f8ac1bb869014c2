import assert from 'node:assert/strict';
import { test } from 'node:test';
import { moveToS3 } from './move-to-s3.ts';

/** A bucket with conditional writes, in which an earlier move has left a copy of version 1 of every object. */
function bucketAfterMove() {
  let version: string | undefined;
  let writes = 0;
  return {
    habits: {},
    read: async () => undefined,
    describe: async () => ({ label: '1' }),
    async write(_name, { replaces }) {
      if (replaces !== version) return undefined;
      version = `${++writes}`;
      return { version, isVersioned: false };
    },
  };
}

test('a move reports its progress after each object', async () => {
  const source = { names: async () => ['a', 'b'], versionOf: async () => '1' };
  const reports = [];
  const onProgress = ({ done, total }) => reports.push(`${done} of ${total}`);
  const report = await moveToS3({ source, target: bucketAfterMove(), isQuick: true, onProgress });
  assert.deepEqual(report, { objects: 2, copied: 0, unchanged: 2, problems: [] });
  assert.deepEqual(reports, ['1 of 2', '2 of 2']);
});
