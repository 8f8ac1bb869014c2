import { test } from 'node:test';
import { runOutbox } from './run-outbox.ts';

test('each committed row is published once and in order, although the bridge, PostgreSQL and the node are killed', (t) =>
  runOutbox({ rows: 3_000, kills: 3, nodes: 1, print: (line) => t.diagnostic(line) }));
