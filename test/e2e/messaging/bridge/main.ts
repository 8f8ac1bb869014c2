/**
 * `node test/e2e/messaging/bridge/main.ts --messages 1000000 --kills 20`: messages on their way to NATS JetStream and
 * back, while the bridge, the server and the node are killed; with `--redis`, to Redis Streams. Ends with status 1 when
 * one is lost, stored twice, or out of order.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { startNats, startRedis } from './other-system.ts';
import { runBridge } from './run-bridge.ts';

const { values } = parseArgs({
  options: {
    messages: { type: 'string', default: '100000' },
    kills: { type: 'string', default: '6' },
    redis: { type: 'boolean', default: false },
  },
});

try {
  const print = (line: string): void => console.log(line);
  const startSystem = values.redis ? startRedis : startNats;
  await runBridge({ startSystem, messages: Number(values.messages), kills: Number(values.kills), print });
} catch (error) {
  console.error(error);
  process.exitCode = 1;
}
