/**
 * `node test/e2e/messaging/outbox/main.ts --rows 100000 --kills 9`: rows of concurrent transactions on their way from a
 * PostgreSQL outbox to a topic, while the bridge, the server and nodes are killed. Ends with status 1 when one is lost,
 * stored twice, or out of order.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { runOutbox } from './run-outbox.ts';

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: '100000' },
    kills: { type: 'string', default: '9' },
    nodes: { type: 'string', default: '3' },
  },
});

try {
  const print = (line: string): void => console.log(line);
  await runOutbox({ rows: Number(values.rows), kills: Number(values.kills), nodes: Number(values.nodes), print });
} catch (error) {
  console.error(error);
  process.exitCode = 1;
}
