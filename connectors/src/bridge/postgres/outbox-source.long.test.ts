import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { outboxGuide } from '@grapevine/test/fixtures/outbox-guide.ts';
import { PostgresServer } from '@grapevine/test/fixtures/postgres-server.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { MemoryCluster } from '../memory-cluster.fixture.ts';
import { addOutbox } from './outbox.fixture.ts';
import { OutboxSource } from './outbox-source.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const server = resources.use(await PostgresServer.start());
const [admin, first, second] = await Promise.all([server.connect(), server.connect(), server.connect()]);
// A transaction of autovacuum could be the one that a delay names.
await admin.query('ALTER SYSTEM SET autovacuum = off');
await admin.query('SELECT pg_reload_conf()');
const times = { waitMs: 100, timeoutMs: 30_000 };

function startRoute(config, cluster = new MemoryCluster(), options = {}) {
  const route = cluster.startRoute((start) => OutboxSource.open(config, start, times), options);
  return {
    cluster,
    reaches: (state) => until(`the route is ${state}`, () => route.report().then((now) => now.state === state && now)),
    async copies(...bodies) {
      await until(`${bodies.at(-1)} is copied`, () => cluster.bodiesIn('copies').includes(bodies.at(-1)));
      assert.deepEqual(cluster.bodiesIn('copies'), bodies);
    },
    [Symbol.asyncDispose]: () => route.stop(),
  };
}

async function open(config, ownTimes = times) {
  const source = await OutboxSource.open(config, 'all', ownTimes);
  return Object.assign(source, { [Symbol.asyncDispose]: () => source.close() });
}

const bodiesIn = async (table, client = admin) =>
  (await client.query(`SELECT body FROM ${table} ORDER BY id`)).rows.map(({ body }) => body);

test('a row that commits after one with a higher id is published, and the delay names its transaction', async () => {
  const { config, add } = await addOutbox(server, admin);
  await using route = startRoute(config);
  await first.query('BEGIN');
  await add('slow', first);
  await second.query('BEGIN');
  await add('rolled back', second);
  await add('fast');
  assert.match((await route.reaches('delayed')).reason, new RegExp(`transaction \\d+ \\(pid ${first.processID}\\)`));
  assert.match(await route.cluster.metrics.metrics(), /delay_seconds\{route="test"\} (?!0\n)\d/);
  await second.query('ROLLBACK');
  await first.query('COMMIT');
  await route.copies('slow', 'fast');
  await route.reaches('copying');
  assert.match(await route.cluster.metrics.metrics(), /delay_seconds\{route="test"\} 0\n/);
});

test('rows of a key have the order of their commits when the transaction ids have the opposite one', async () => {
  const { config, table, add } = await addOutbox(server, admin);
  await admin.query('CREATE TABLE accounts AS SELECT 0 AS version');
  await first.query('BEGIN; SELECT pg_current_xact_id()');
  await second.query('BEGIN; UPDATE accounts SET version = version + 1');
  await add('version 1', second);
  // One statement, whose snapshot is older than the commit that it waits for.
  const blocked = first.query(`WITH changed AS (UPDATE accounts SET version = version + 1 RETURNING version)
    INSERT INTO ${table} (key, body) SELECT 'key', 'version ' || version FROM changed`);
  await until(async () => (await admin.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount > 0);
  await second.query('COMMIT');
  await blocked;
  await first.query('COMMIT');
  await using route = startRoute(config);
  await route.copies('version 1', 'version 2');
});

test('a commit ends the wait of an idle source, and so does closing it', async () => {
  const { config, add } = await addOutbox(server, admin);
  await using source = await open(config, { ...times, waitMs: 3_600_000 });
  const { rows } = await admin.query('SELECT now()::text');
  const reading = source.next();
  const idle = `SELECT FROM pg_stat_activity WHERE state = 'idle' AND query LIKE '%hasPosition%'
    AND query_start > $1`;
  await until(async () => (await admin.query(idle, [rows[0].now])).rowCount > 0);
  await add('one');
  assert.equal((await reading).length, 1);
  const ended = assert.rejects(source.next(), /the connection was closed/);
  await source.close();
  await ended;
});

test('bodies of each type, keys and headers arrive', async () => {
  const cases = [
    ['jsonb', '{"n": 12345678901234567890}', '{"n": 12345678901234567890}', 'application/json'],
    ['json', '{"a":1}', '{"a":1}', 'application/json'],
    ['text', 'grüße \\x41 🍇', 'grüße \\x41 🍇', 'text/plain'],
    ['bytea', Buffer.from([0, 255]), 'AP8=', 'application/octet-stream'],
  ];
  for (const [type, value, text, contentType] of cases) {
    const { config, table } = await addOutbox(server, admin, type);
    const headers = '{"Region": "eu", "attempt": 2, "none": null}';
    await admin.query(`INSERT INTO ${table} (key, body, headers) VALUES (' a\nkey', $1, $2)`, [value, headers]);
    await using route = startRoute(config);
    await route.copies(text);
    const [message] = route.cluster.in('copies');
    assert.deepEqual([message.key, message.contentType], [' a\nkey', contentType]);
    assert.deepEqual(message.headers, {
      region: 'eu',
      attempt: '2',
      'grapevine-path': `postgres:postgres/${config.schema}/outbox`,
      ...(type === 'bytea' && { 'content-transfer-encoding': 'base64' }),
    });
  }
});

test('bad rows become dead letters, and the route continues', async () => {
  const { config, table } = await addOutbox(server, admin);
  await admin.query(`INSERT INTO ${table} (subject, body, headers) VALUES
    ('a', 'list', '[1]'), ('a', repeat('x', 2000000), NULL), ('no topic!', 'subject', NULL), ('a.b', 'good', 'null')`);
  await using route = startRoute(config, undefined, { topic: 'to/{subject}' });
  await until(() => route.cluster.in('bridge/test.dead').length === 3 && route.cluster.in('to/a/b').length === 1);
  const letters = route.cluster.in('bridge/test.dead');
  assert.deepEqual(
    letters.map(({ body }) => body),
    ['list', '', 'subject'],
  );
  assert.match(letters[0].headers['grapevine-dead-reason'], /expected an object in the column headers, found \[1\]/);
  assert.match(letters[1].headers['grapevine-dead-reason'], /the row has more than \d+ bytes/);
  assert.match(letters[1].headers['grapevine-dead-origin'], /:2$/);
});

test('a batch of large rows is limited in bytes', async () => {
  const { config, table } = await addOutbox(server, admin);
  await admin.query(`INSERT INTO ${table} (body) SELECT repeat('x', 1000000) FROM generate_series(1, 7)`);
  await using source = await open(config);
  const count = () => until(async () => (await source.next()).length || undefined);
  assert.deepEqual([await count(), await count()], [5, 2]);
});

test('only rows that are published and old enough are deleted, and the last one stays', async () => {
  const { config, table, add } = await addOutbox(server, admin);
  await admin.query(`ALTER TABLE ${table} ALTER created_at SET DEFAULT now() - interval '1 day'`);
  await add('old');
  await admin.query(`INSERT INTO ${table} (body, created_at) VALUES ('young', now())`);
  for (const body of ['acknowledged last', 'only read']) await add(body);
  await using source = await open({ ...config, keepSeconds: 3_600 });
  const read = [];
  await until(async () => read.push(...(await source.next())) === 4);
  source.acknowledge(read[2]);
  await until(async () => (await source.next()) && (await bodiesIn(table)).length < 4);
  assert.deepEqual(await bodiesIn(table), ['young', 'acknowledged last', 'only read']);
});

test('a route deletes what it has published', async () => {
  const { config, table, add } = await addOutbox(server, admin);
  for (const body of ['one', 'two']) await add(body);
  await using route = startRoute({ ...config, keepSeconds: 0 });
  await until(async () => (await bodiesIn(table)).length === 1);
  await route.copies('one', 'two');
});

test('a table that is emptied, or replaced by its dump, is read again, and nothing is stored twice', async () => {
  const { config, table, add } = await addOutbox(server, admin);
  await using route = startRoute(config);
  await add('one');
  await route.copies('one');
  const restore = await server.dump(config.schema);
  await admin.query(`TRUNCATE ${table} RESTART IDENTITY`);
  await add('two');
  await route.copies('one', 'two');
  await restore(server);
  await add('three');
  await route.copies('one', 'two', 'three');
});

/** Returns a route that has published `one`, and a dump that also has the unpublished row `two`. Both have high transaction ids. */
async function dumpAhead() {
  const outbox = await addOutbox(server, admin);
  await admin.query('DO $$ BEGIN FOR i IN 1..2000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$');
  await outbox.add('one');
  const cluster = new MemoryCluster();
  {
    await using route = startRoute(outbox.config, cluster);
    await until(() => cluster.in('bridge/test').at(-1)?.body.mark);
    await route.copies('one');
  }
  await outbox.add('two');
  return { ...outbox, cluster, restore: await server.dump(outbox.config.schema) };
}

test('after a dump is restored in a new server, its rows come before new ones with lower transaction ids', async () => {
  const { config, table, add, cluster, restore } = await dumpAhead();
  await using other = await PostgresServer.start();
  await restore(other);
  const client = await other.connect();
  await add('three', client);
  await using route = startRoute({ ...config, url: other.url(), keepSeconds: 0 }, cluster);
  await route.copies('one', 'two', 'three');
  await until(async () => (await bodiesIn(table, client)).join() === 'three');
});

test('after a dump is restored in a clone that is behind, the route fails until its remedy is applied', async () => {
  await using clone = await PostgresServer.start(server);
  const { config, add, cluster, restore } = await dumpAhead();
  await restore(clone);
  const client = await clone.connect();
  await add('three', client);
  await using route = startRoute({ ...config, url: clone.url() }, cluster);
  const { reason } = await route.reaches('failing');
  await client.query(/run (UPDATE .*)/.exec(reason)[1]);
  await route.copies('one', 'two', 'three');
});

test('after a failover to a server without the last rows, new rows with their positions are published', async () => {
  const { config, add } = await addOutbox(server, admin);
  await add('one');
  await using backup = await PostgresServer.start(server);
  await add('lost');
  const cluster = new MemoryCluster();
  {
    await using route = startRoute(config, cluster);
    await route.copies('one', 'lost');
  }
  await add('new', await backup.connect());
  await using route = startRoute({ ...config, url: backup.url() }, cluster);
  await route.copies('one', 'lost', 'new');

  await backup.kill();
  backup.writeFile('standby.signal', '');
  await backup.restart();
  await assert.rejects(open({ ...config, url: backup.url() }), /has a replica of .*; expected the primary/);
});

test('names are quoted, and a table that cannot be used is reported', async () => {
  const { config, table, add } = await addOutbox(server, admin);
  await add('one');
  await admin.query(`ALTER TABLE ${table} RENAME TO "My ""box""; $1.x"`);
  await using route = startRoute({ ...config, table: 'My "box"; $1.x' });
  await route.copies('one');
  await assert.rejects(open(config), /PostgreSQL at 127.0.0.1:\d+\/postgres: relation ".*outbox" does not exist/);
  await assert.rejects(open((await addOutbox(server, admin, 'int')).config), /with one of the types jsonb, json/);
});

test('the user of the guide connects with a password from a file, and with TLS that checks the server', async () => {
  await using folder = await temporaryFolder();
  const { caFile, certFile, keyFile } = new CertificateAuthority(folder.path, 'authority').issue('server');
  server.writeFile('server.crt', readFileSync(certFile));
  server.writeFile('server.key', readFileSync(keyFile));
  const { config, add } = await addOutbox(server, admin);
  await admin.query(`SET LOCAL search_path = ${config.schema}; ${outboxGuide.user}
    ALTER USER bridge PASSWORD 'secret'; GRANT USAGE ON SCHEMA ${config.schema} TO bridge`);
  const passwordFile = join(folder.path, 'password');
  writeFileSync(passwordFile, 'secret\n');
  const secure = { ...config, url: `${server.url('bridge')}?sslmode=verify-full`, passwordFile, tls: { caFile } };
  await assert.rejects(open(secure), /does not support SSL/);

  await admin.query('ALTER SYSTEM SET ssl = on');
  await admin.query('SELECT pg_reload_conf()');
  await using route = startRoute({ ...secure, keepSeconds: 0 });
  await first.query('BEGIN; SELECT pg_current_xact_id()');
  await add('one');
  assert.match((await route.reaches('delayed')).reason, new RegExp(`pid ${first.processID}`));
  await first.query('COMMIT');
  await route.copies('one');
  await assert.rejects(open({ ...secure, tls: undefined }), /certificate/);
  await assert.rejects(open({ ...secure, passwordFile: undefined }), /requires a password; set passwordFile/);
  await assert.rejects(open({ ...secure, passwordFile: undefined, password: 'wrong' }), /authentication failed/);
  await admin.query(`ALTER TABLE ${config.schema}.outbox ENABLE ROW LEVEL SECURITY`);
  await assert.rejects(open(secure), /row-level security/);
});
