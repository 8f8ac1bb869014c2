import assert from 'node:assert/strict';
import { connect, type Grapevine, type Message } from '@grapevine/client/connect.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { outboxGuide } from '../../../fixtures/outbox-guide.ts';
import { PostgresServer } from '../../../fixtures/servers/postgres-server.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { startCluster, stopCluster } from '../../cluster.ts';
import { accountsTable, type Change, type Written, writeRows } from './write-rows.ts';

const topic = 'accounts';
const writers = 20;
/** Longest wait for the next step, on a busy machine. */
const stepMs = 180_000;

export interface OutboxRunOptions {
  /** Rows to commit, at least. */
  readonly rows: number;
  /** Kills of the bridge, of PostgreSQL and of a node, in turn. */
  readonly kills: number;
  readonly nodes: number;
  readonly print: (line: string) => void;
}

/**
 * Inserts rows in concurrent transactions, some long and some rolled back, while the bridge, PostgreSQL and nodes are
 * killed. Each committed row must be published once, and those of a key in the order of their commits.
 */
export async function runOutbox({ rows, kills, nodes, print }: OutboxRunOptions): Promise<void> {
  const startedMs = performance.now();
  const note = (what: string): void =>
    print(`${((performance.now() - startedMs) / 1_000).toFixed(1).padStart(7)} s  ${what}`);
  await using resources = new AsyncDisposableStack();
  const server = resources.use(await PostgresServer.start());
  await (await server.connect()).query(`${outboxGuide.table} ${accountsTable}`);
  const { path: dataDir } = resources.use(await temporaryFolder());
  const routes = { accounts: { direction: 'in', topic, postgres: { url: server.url(), keepSeconds: 60 } } };
  const environment = { GRAPEVINE_BRIDGE__ROUTES: JSON.stringify(routes) };
  const cluster = resources.adopt(await startCluster({ dataDir, nodes, environment }), stopCluster);
  const grapevine = connect({ url: cluster.gateway, token: cluster.tokens.operator });
  resources.defer(() => grapevine.close());
  let received = 0;
  const { consistencyToken: since } = await grapevine.messages(topic, { last: 1 });
  const counting = async (): Promise<void> => {
    for await (const _ of grapevine.subscribe(topic, { since })) received += 1;
  };
  counting().catch((error: unknown) => note(`the subscription has ended: ${error}`));
  note('the cluster is ready');

  // The writers stay at most two stages ahead of the kills, so that these happen during the work.
  const stageRows = rows / (kills + 2);
  let killed = 0;
  const written: Written = { rows: 0, committed: 0, rolledBack: 0, long: 0, failed: 0 };
  const wantsMore = async (): Promise<boolean> => {
    await until('the next kill', () => killed === kills || written.rows < (killed + 2) * stageRows, stepMs);
    return written.rows < rows;
  };
  const breaking = async (): Promise<void> => {
    for (; killed < kills; killed++) {
      await until('more rows are published', () => received >= (killed + 1) * stageRows, stepMs);
      const victim = ['bridge', 'PostgreSQL'][killed % 3] ?? `node-${1 + (Math.floor(killed / 3) % nodes)}`;
      note(`kill ${victim}: ${written.rows} rows are committed, ${received} published`);
      if (victim === 'PostgreSQL') await server.kill().then(() => server.restart());
      else await cluster.killAndAwait(victim);
    }
  };
  const writing = Array.from({ length: writers }, (_, i) => writeRows(server, new SeededRandom(i), written, wantsMore));
  await Promise.all([breaking(), ...writing]);
  note(`transactions: ${JSON.stringify(written)}`);

  const database = await server.connect();
  const isEmptied = async (): Promise<boolean> => (await database.query('SELECT FROM outbox LIMIT 2')).rowCount === 1;
  await until('all rows but the last are deleted', isEmptied, stepMs);
  const accounts = await database.query('SELECT id::text, version FROM accounts WHERE version > 0');
  const expected = new Map<string, number>(accounts.rows.map(({ id, version }) => [id, version]));
  const total = [...expected.values()].reduce((sum, version) => sum + version);
  const readsAll = (): Promise<false | Message<Change>[]> =>
    readTopic(grapevine).then((all) => all.length >= total && all);
  assert.deepEqual(lastVersions(await until(`the topic has ${total} messages`, readsAll, stepMs)), expected);
  note(`each of ${total} committed rows is in the topic once, in order for each key`);
}

async function readTopic(grapevine: Grapevine): Promise<Message<Change>[]> {
  let page = await grapevine.messages<Change>(topic, { first: 100 });
  const messages = [...page.messages];
  while (page.hasNextPage && page.endCursor !== undefined) {
    page = await grapevine.messages<Change>(topic, { first: 100, after: page.endCursor });
    messages.push(...page.messages);
  }
  return messages;
}

/** Throws unless the versions of each key follow each other from 1 on. */
function lastVersions(messages: readonly Message<Change>[]): Map<unknown, number> {
  const versions = new Map<unknown, number>();
  for (const { key, body } of messages) {
    const version = (versions.get(key) ?? 0) + 1;
    assert.deepEqual({ key, ...body }, { key, version, commits: true });
    versions.set(key, version);
  }
  return versions;
}
