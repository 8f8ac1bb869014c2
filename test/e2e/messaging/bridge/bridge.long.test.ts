import { test } from 'node:test';
import { startNats } from './other-system.ts';
import { runBridge } from './run-bridge.ts';

test('messages arrive once and in order in JetStream and back, although the bridge and the server are killed', (t) =>
  runBridge({ startSystem: startNats, messages: 2_000, kills: 2, print: (line) => t.diagnostic(line) }));
