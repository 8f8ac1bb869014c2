import { test } from 'node:test';
import { outgrowDisk } from './outgrow-disk.ts';

test('a node serves a history that is larger than its disk', async (t) => {
  const sizes = { diskBytes: 6e6, historyBytes: 12e6, bodyBytes: 8_192, nodes: 1, servers: 3 };
  await outgrowDisk(sizes, (line) => t.diagnostic(line));
});
