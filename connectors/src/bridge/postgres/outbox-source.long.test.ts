import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { outboxGuide } from '@grapevine/test/fixtures/outbox-guide.ts';
import { PgBouncer } from '@grapevine/test/fixtures/servers/pgbouncer.ts';
import { PostgresServer } from '@grapevine/test/fixtures/servers/postgres-server.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import pg from 'pg';
import { MemoryCluster } from '../memory-cluster.fixture.ts';
import { addOutbox, partitioned } from './outbox.fixture.ts';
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
  const route = cluster.startRoute((start, receipts) => OutboxSource.open(config, start, receipts, times), options);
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
  const source = await OutboxSource.open(config, 'all', { name: 'receipts', grapevine: new MemoryCluster() }, ownTimes);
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
  const idle = `SELECT FROM pg_stat_activity WHERE state = 'idle' AND query = 'COMMIT'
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

for (const [name, begin, end] of [
  ['an update', "UPDATE $table SET key = 'new' WHERE body = 'two'", "UPDATE $table SET key = 'new'"],
  ['a migration', 'CREATE INDEX ON $table (key)', 'ALTER TABLE $table ADD note text'],
]) {
  test(`deleting gives way to ${name} instead of causing a deadlock, and continues afterwards`, async () => {
    const { config, table, add } = await addOutbox(server, admin);
    for (const body of ['one', 'two', 'three']) await add(body);
    await using source = await open({ ...config, keepSeconds: 0 }, { ...times, waitMs: 0 });
    source.acknowledge((await source.next())[2]);
    await first.query(`BEGIN; ${begin.replace('$table', table)}`);
    let hasRead = false;
    const read = source.next().finally(() => {
      hasRead = true;
    });
    await until(async () => hasRead || (await admin.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount > 0);
    await Promise.all([read, first.query(end.replace('$table', table)).finally(() => first.query('COMMIT'))]);
    await source.next();
    assert.deepEqual(await bodiesIn(table), ['three']);
  });
}

test('a table that is emptied, or replaced by its dump, continues, and nothing is stored twice', async () => {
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

/**
 * Returns a route that has published `one`, and a dump that also has the unpublished row `two`. Both have high
 * transaction ids.
 */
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
  await until(async () => (await bodiesIn(table, client)).join() === 'two,three');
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

/** Publishes rows, stops the route, and erases their messages. */
async function publishAndErase({ config, add }, bodies, cluster = new MemoryCluster()) {
  for (const body of bodies) await add(body);
  {
    await using route = startRoute(config, cluster);
    await route.copies(...bodies);
  }
  cluster.erase('copies');
  return cluster;
}

/** Waits for the route to fail, and runs the statement that it names. */
async function applyRemedy(route, cause) {
  const reason = await until(async () => (await route.reaches('failing')).reason.match(cause)?.input);
  await admin.query(/run (UPDATE .*)/.exec(reason)[1]);
}

test('erased messages stay away after an update, a rewrite and a new name of the table', async () => {
  const outbox = await addOutbox(server, admin);
  const { config, table, add } = outbox;
  const cluster = await publishAndErase(outbox, ['one', 'two']);
  await add('three');
  await admin.query(`UPDATE ${table} SET headers = '{}'; ALTER TABLE ${table} ALTER key TYPE varchar(10);
    ALTER TABLE ${table} RENAME TO other`);
  await using route = startRoute({ ...config, table: 'other' }, cluster);
  await route.copies('three');
});

test('receipts on later pages, and without a saved position, tell what an old dump has', async () => {
  const outbox = await addOutbox(server, admin);
  const cluster = await publishAndErase(outbox, ['in the dump']);
  const restore = await server.dump(outbox.config.schema);
  for (let i = 0; i < 11; i++) await publishAndErase(outbox, [`lost ${i}`], cluster);
  cluster.erase('bridge/test');
  await restore(server);
  await outbox.add('new');
  await using route = startRoute(outbox.config, cluster);
  await route.copies('new');
});

test('a dump that is older than the receipts stops the route until its remedy is applied', async () => {
  const outbox = await addOutbox(server, admin);
  const cluster = await publishAndErase(outbox, ['published']);
  await outbox.add('doubtful');
  const restore = await server.dump(outbox.config.schema);
  await admin.query(`DELETE FROM ${outbox.table} WHERE body = 'doubtful'`);
  await publishAndErase(outbox, ['later'], cluster);
  cluster.erase('bridge/test.receipts');
  await restore(server);
  await outbox.add('new');
  await using route = startRoute(outbox.config, cluster);
  await route.reaches('failing');
  await admin.query(`DELETE FROM ${outbox.table} WHERE body = 'published'`);
  await applyRemedy(route, /cannot tell whether the rows/);
  await route.copies('doubtful', 'new');
});

test('an instance that is behind skips what another one has published', async () => {
  const outbox = await addOutbox(server, admin);
  const cluster = new MemoryCluster();
  const behind = await OutboxSource.open(
    outbox.config,
    'all',
    { name: 'bridge/test.receipts', grapevine: cluster },
    times,
  );
  await publishAndErase(outbox, ['one'], cluster);
  await outbox.add('two');
  const [{ body }] = await until(async () => await behind.next().then((read) => read.length > 0 && read));
  await behind.close();
  assert.equal(body.toString(), 'two');
});

test('a position of release 0.3.0 is continued, even if its row was updated since', async () => {
  for (const change of ['SELECT 1', `UPDATE outbox SET headers = '{}'`]) {
    const { config, table, add } = await addOutbox(server, admin);
    await admin.query(`ALTER TABLE ${table} ALTER body SET NOT NULL`);
    for (const body of ['restored', 'one', 'two', 'three']) await add(body);
    await admin.query(`UPDATE ${table} SET server = 0 WHERE body = 'restored'`);
    const { rows } =
      await admin.query(`SELECT turn || ':' || id AS position, md5(concat_ws(' ', server, uuid, xmin)) AS mark
      FROM ${table} WHERE body = 'two'`);
    const cluster = new MemoryCluster();
    await cluster.publish(
      'bridge/test',
      { ...rows[0], place: `postgres:postgres/${config.schema}/outbox` },
      { key: 'position' },
    );
    await admin.query(change.replace('outbox', table));
    await using route = startRoute(config, cluster);
    await route.copies('three');
  }
});

test('a table without a working trigger is refused', async () => {
  const changes = [
    'DROP TRIGGER grapevine_outbox ON outbox',
    'ALTER TABLE outbox DISABLE TRIGGER grapevine_outbox',
    'ALTER TABLE outbox ENABLE REPLICA TRIGGER grapevine_outbox',
    'CREATE OR REPLACE TRIGGER grapevine_outbox BEFORE INSERT OR UPDATE ON outbox FOR EACH ROW EXECUTE FUNCTION grapevine_outbox()',
    'CREATE OR REPLACE FUNCTION grapevine_outbox() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$',
  ];
  for (const change of changes) {
    const { config } = await addOutbox(server, admin);
    await using source = await open(config);
    await admin.query(`SET LOCAL search_path = ${config.schema}; ${change}`);
    await assert.rejects(source.next(), /no enabled trigger .* create the trigger grapevine_outbox/, change);
  }
});

test('rows that have bypassed the trigger stop the route, and keep their place after its remedy', async () => {
  for (const values of ['0, 0', 'NULL, NULL', '1, NULL']) {
    const { config, table, add } = await addOutbox(server, admin);
    await add('one');
    await admin.query(`ALTER TABLE ${table} ALTER server DROP NOT NULL, ALTER turn DROP NOT NULL, DISABLE TRIGGER ALL;
      INSERT INTO ${table} (body, server, turn) VALUES ('two', ${values}); ALTER TABLE ${table} ENABLE TRIGGER ALL`);
    await add('three');
    await using route = startRoute({ ...config, keepSeconds: 0 });
    await applyRemedy(route, /the trigger has not set/);
    await route.copies('one', 'two', 'three');
  }
});

test('published rows that are restored through the trigger, and rows without a uuid, are refused', async () => {
  const outbox = await addOutbox(server, admin);
  const { config, table } = outbox;
  const cluster = await publishAndErase(outbox, ['one']);
  await admin.query(
    `WITH old AS (DELETE FROM ${table} RETURNING *) INSERT INTO ${table} OVERRIDING SYSTEM VALUE SELECT * FROM old`,
  );
  await using route = startRoute(config, cluster);
  assert.match((await route.reaches('failing')).reason, /pg_restore --disable-triggers/);

  await admin.query(`ALTER TABLE ${table} ALTER uuid DROP NOT NULL; UPDATE ${table} SET uuid = NULL`);
  await applyRemedy(route, /rows without a uuid/);
  await route.copies('one');
});

test('an empty key or content type counts as none, and a row without a body is an empty message', async () => {
  const { config, table } = await addOutbox(server, admin, 'jsonb');
  await admin.query(`INSERT INTO ${table} (key, content_type, body) VALUES ('', '', '1'), ('ended', NULL, NULL)`);
  await using route = startRoute(config);
  await route.copies('1', '');
  const parts = route.cluster.in('copies').map(({ key, contentType }) => [key, contentType]);
  assert.deepEqual(parts, [
    [undefined, 'application/json'],
    ['ended', 'text/plain'],
  ]);
});

test('behind a pooler, the route leaves nothing in the session, and notices row security on a new connection', async () => {
  await using pooler = await PgBouncer.start(server);
  const { config, table, add } = await addOutbox(server, admin);
  await admin.query(
    `CREATE ROLE reader; GRANT USAGE ON SCHEMA ${config.schema} TO reader; GRANT SELECT ON ${table} TO reader;
     ALTER TABLE ${table} DISABLE ROW LEVEL SECURITY`,
  );
  const session = `SELECT name, setting FROM pg_settings WHERE source = 'session' AND name <> 'application_name'
    UNION ALL SELECT 'channel', pg_listening_channels()`;
  await using route = startRoute({ ...config, url: pooler.url() });
  await add('one');
  await route.copies('one');
  assert.deepEqual((await pooler.query(session)).rows, []);
  // The role is set for all new sessions, because the pooler replaces its session when the route fails.
  await using undo = new AsyncDisposableStack();
  undo.defer(() => admin.query('ALTER ROLE postgres RESET role'));
  await admin.query(`ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY; ALTER ROLE postgres SET role = reader`);
  await pooler.query('RECONNECT', 'pgbouncer');
  assert.match((await route.reaches('failing')).reason, /row-level security/);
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
  await using directory = await temporaryFolder();
  const { caFile, certFile, keyFile } = new CertificateAuthority(directory.path, 'authority').issue('server');
  server.writeFile('server.crt', readFileSync(certFile));
  server.writeFile('server.key', readFileSync(keyFile));
  const { config, add } = await addOutbox(server, admin);
  await admin.query(`SET LOCAL search_path = ${config.schema}; ${outboxGuide.user}
    ALTER USER bridge PASSWORD 'secret'; GRANT USAGE ON SCHEMA ${config.schema} TO bridge`);
  const passwordFile = join(directory.path, 'password');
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
  await admin.query(`DROP POLICY bridge ON ${config.schema}.outbox`);
  await assert.rejects(open(secure), /row-level security/);
});

const withChildren = `${outboxGuide.table}
  CREATE TABLE child () INHERITS (outbox); CREATE TABLE leaf () INHERITS (child);
  CREATE TRIGGER grapevine_outbox BEFORE INSERT ON child FOR EACH ROW EXECUTE FUNCTION grapevine_outbox();
  CREATE TRIGGER grapevine_outbox BEFORE INSERT ON leaf FOR EACH ROW EXECUTE FUNCTION grapevine_outbox();`;
const runIn = ({ schema }, statements) => admin.query(`SET LOCAL search_path = ${schema}; ${statements}`);

test('a subscriber is refused, whichever table above or below the outbox gets the rows', async () => {
  await admin.query(
    `CREATE SUBSCRIPTION copy CONNECTION '' PUBLICATION outbox WITH (connect = false, slot_name = NONE)`,
  );
  const cases = [
    [outboxGuide.table, 'outbox', 'outbox'],
    [partitioned, 'outbox', 'leaf'],
    [partitioned, 'outbox', 'archive'],
    [partitioned, 'leaf', 'outbox'],
    [withChildren, 'outbox', 'leaf'],
  ];
  for (const [statements, table, subscribed] of cases) {
    const { config } = await addOutbox(server, admin, 'text', statements);
    await using source = await open({ ...config, table });
    // What `REFRESH PUBLICATION` records, without a second server.
    await runIn(
      config,
      `INSERT INTO pg_subscription_rel SELECT oid, '${subscribed}'::regclass, 'r' FROM pg_subscription`,
    );
    await assert.rejects(source.next(), /has a replica of/, `${table} and ${subscribed}`);
  }
});

test('a partition or child is refused if it lacks the trigger, or is a foreign table', async () => {
  await admin.query('CREATE FOREIGN DATA WRAPPER nothing; CREATE SERVER elsewhere FOREIGN DATA WRAPPER nothing');
  const foreign = 'DROP TABLE leaf; CREATE FOREIGN TABLE leaf';
  const cases = [
    [partitioned, 'ALTER TABLE leaf DISABLE TRIGGER grapevine_outbox', /leaf has no enabled trigger/],
    [withChildren, 'DROP TRIGGER grapevine_outbox ON leaf', /leaf has no enabled trigger/],
    [partitioned, `${foreign} PARTITION OF archive DEFAULT SERVER elsewhere`, /leaf is a foreign table/],
    [withChildren, `${foreign} () INHERITS (child) SERVER elsewhere`, /leaf is a foreign table/],
  ];
  for (const [statements, change, reason] of cases) {
    const { config } = await addOutbox(server, admin, 'text', statements);
    await using source = await open(config);
    await runIn(config, change);
    await assert.rejects(source.next(), reason);
  }
});

test('rows that move to another partition keep their turns with the trigger of the guide, which the route names', async () => {
  for (const hasTrigger of [true, false]) {
    const outbox = await addOutbox(server, admin, 'text', partitioned + (hasTrigger ? outboxGuide.keepTurns : ''));
    const cluster = await publishAndErase(outbox, ['one', 'two']);
    await outbox.add('three');
    await runIn(outbox.config, `UPDATE outbox SET archived = true; INSERT INTO outbox (body) VALUES ('four')`);
    await using route = startRoute(outbox.config, cluster);
    if (hasTrigger) await route.copies('three', 'four');
    else assert.match((await route.reaches('failing')).reason, /another partition.*grapevine_outbox_move/);
  }
});

test('the table of the guide is closed to roles with default privileges, and an open one gets a warning', async () => {
  await admin.query('CREATE ROLE anon');
  const grant = (role) =>
    `GRANT USAGE ON SCHEMA SCHEMA_NAME TO ${role}; GRANT ALL ON ALL TABLES IN SCHEMA SCHEMA_NAME TO ${role};`;
  const disable = 'ALTER TABLE outbox DISABLE ROW LEVEL SECURITY;';
  const warningAfter = async (statements, change) => {
    const { config } = await addOutbox(server, admin, 'text', statements);
    await runIn(config, change.replaceAll('SCHEMA_NAME', config.schema));
    await using source = await open(config);
    return source.warning;
  };
  assert.equal(await warningAfter(outboxGuide.table, grant('anon')), undefined);
  assert.equal(await warningAfter(outboxGuide.table, `${disable} GRANT ALL ON outbox TO anon`), undefined);
  assert.match(await warningAfter(outboxGuide.table, disable + grant('anon')), /outbox is open to anon/);
  assert.match(await warningAfter(outboxGuide.table, disable + grant('PUBLIC')), /outbox is open to/);
  assert.match(await warningAfter(partitioned, grant('anon')), /archive is open to anon/);

  const { config, add } = await addOutbox(server, admin);
  await add('private');
  await runIn(config, grant('anon').replaceAll('SCHEMA_NAME', config.schema));
  assert.equal((await runIn(config, 'SET LOCAL ROLE anon; SELECT FROM outbox')).at(-1).rowCount, 0);
  await assert.rejects(runIn(config, 'SET LOCAL ROLE anon; INSERT INTO outbox DEFAULT VALUES'), /row-level security/);
});

test('with row-level security, a route publishes and deletes only while no policy can hide a row', async () => {
  await admin.query(`CREATE ROLE readers; CREATE USER member IN ROLE readers PASSWORD 'secret'`);
  const outboxWith = async (policies) => {
    const outbox = await addOutbox(server, admin);
    const { config } = outbox;
    await runIn(config, `GRANT USAGE ON SCHEMA ${config.schema} TO member; GRANT ALL ON outbox TO member; ${policies}`);
    return { ...outbox, config: { ...config, url: server.url('member'), password: 'secret', keepSeconds: 0 } };
  };
  const all = 'CREATE POLICY everything ON outbox TO readers USING (true);';
  for (const policies of [
    'CREATE POLICY few ON outbox USING (id > 1)',
    'CREATE POLICY others ON outbox TO postgres USING (true)',
    'CREATE POLICY reading ON outbox FOR SELECT USING (true)',
    `${all} CREATE POLICY few ON outbox AS RESTRICTIVE FOR SELECT USING (id > 1)`,
  ]) {
    await assert.rejects(open((await outboxWith(policies)).config), /row-level security .* CREATE POLICY/, policies);
  }
  const { config, table, add } = await outboxWith(all);
  for (const body of ['one', 'two']) await add(body);
  await using route = startRoute(config);
  await route.copies('one', 'two');
  await until(async () => (await bodiesIn(table)).length === 1);
});

test('the names of headers do not depend on the language of the database', async (t) => {
  await admin.query("CREATE DATABASE turkish TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'tr-TR'");
  const url = server.url().replace(/postgres$/, 'turkish');
  const client = new pg.Client({ connectionString: url, ssl: false });
  await client.connect();
  t.after(() => client.end());
  const { config, table } = await addOutbox(server, client);
  await client.query(`INSERT INTO ${table} (body, headers) VALUES ('a', '{"Request-ID": "1"}')`);
  await using source = await open({ ...config, url });
  const { headers } = await until('the row is read', async () => (await source.next())[0]);
  assert.equal(headers['request-id'], '1');
});
