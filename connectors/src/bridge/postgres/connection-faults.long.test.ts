import { after } from 'node:test';
import { PostgresServer } from '@grapevine/test/fixtures/servers/postgres-server.ts';
import pg from 'pg';
import { testSourceFaults } from '../connection-faults.fixture.ts';
import { addOutbox } from './outbox.fixture.ts';
import { OutboxSource } from './outbox-source.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const server = resources.use(await PostgresServer.start());
const admin = resources.adopt(new pg.Pool({ connectionString: server.url(), ssl: false, max: 1 }), (pool) =>
  pool.end(),
);
// A connection that is still closing reports the end of the server.
admin.on('error', () => undefined);

testSourceFaults(async () => {
  const { config, add } = await addOutbox(server, admin);
  return {
    address: `127.0.0.1:${server.port}`,
    openSource: (address, start, receipts) =>
      OutboxSource.open(
        { ...config, url: `postgres://postgres@${address}/postgres`, keepSeconds: 0 },
        start,
        receipts,
        {
          waitMs: 1_000,
          timeoutMs: 3_000,
        },
      ),
    add,
  };
});
