/** Revocation through each API, at a cluster in one process. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { FollowedRevocations } from '@grapevine/gateway/identify/revocations/followed-revocations.ts';
import { connector } from '@grapevine/shared/http-client/connector.ts';
import { HttpClient } from '@grapevine/shared/http-client/http-client.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { revocationsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { errorOf, request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { tokenOf, verdictOn } from './credentials.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let dataDir: string;
let cluster: Cluster;
let url: string;
/** A token with only the scope for revocations. */
let moderator: string;

before(async () => {
  dataDir = resources.use(await temporaryFolder()).path;
  cluster = resources.adopt(await startCluster({ dataDir, single: true }), stopCluster);
  url = cluster.gateway;
  moderator = await tokenOf(dataDir, 'moderator', { scope: 'cluster:revoke' });
});

const clientWith = (token) => resources.adopt(connect({ url, token }), (client) => client.close());
const untilRevoked = (token) => until('the token is revoked', async () => (await verdictOn(url, token)) === 'REVOKED');
const revokeByRest = (json, token = moderator) => request(`${url}/mobile/v1/revocations`, { token, json });

test('a ban ends open streams and covers the tokens up to its second, also cached ones', async () => {
  const [old, undated, other] = await Promise.all([
    tokenOf(dataDir, 'mallory'),
    tokenOf(dataDir, 'mallory', { iat: undefined }),
    tokenOf(dataDir, 'mallory2'),
  ]);
  assert.equal(await verdictOn(url, old), 'accepted');
  const subscription = clientWith(old).subscribe('rooms/a');
  const ended = assert.rejects(Array.fromAsync(subscription), { code: 'REVOKED' });
  await subscription.ready;

  const { revocation } = await clientWith(moderator).revoke({ subject: 'mallory' });
  await ended;
  const second = Math.floor(Date.parse(revocation.issuedUntil) / 1_000);
  const [same, next] = await Promise.all([0, 1].map((later) => tokenOf(dataDir, 'mallory', { iat: second + later })));
  const verdicts = await Promise.all([old, undated, same, next, other].map((token) => verdictOn(url, token)));
  assert.deepEqual(verdicts, ['REVOKED', 'REVOKED', 'REVOKED', 'accepted', 'accepted']);
  const { items } = await clientWith(moderator).revocations({ id: 'mallory' });
  assert.deepEqual(
    items.map(({ kind, author }) => [kind, author]),
    [['PRINCIPAL', 'moderator']],
  );
});

test('a ban also covers API keys that are created later', async () => {
  await clientWith(moderator).revoke({ subject: 'importer' });
  const { stdout } = await grapevine('api-key', '--subject', 'importer', '--data-dir', dataDir);
  await untilRevoked(stdout.trim());
});

test('REST revokes a token without jti until it expires, and no other of its principal', async () => {
  const exp = Math.floor(Date.now() / 1_000) + 600;
  const [leaked, other] = await Promise.all([0, 1].map((n) => tokenOf(dataDir, 'ada', { jti: undefined, exp, n })));
  const { body } = await revokeByRest({ token: leaked });
  assert.equal(Date.parse(body.expiresAt), exp * 1_000);
  await untilRevoked(leaked);
  assert.equal(await verdictOn(url, other), 'accepted');
  const listed = await request(`${url}/mobile/v1/revocations?kind=token&id=${body.id}`, { token: moderator });
  assert.equal(listed.body.total, 1);
});

test('the API for services revokes a token by its id', async () => {
  const call = (method, json) => request(`${url}/grapevine.v1.Revocations/${method}`, { token: moderator, json });
  assert.equal((await call('Revoke', { tokenId: 'lost-phone' })).body.heldBy, 1);
  await untilRevoked(await tokenOf(dataDir, 'ada', { jti: 'lost-phone' }));
  const { revocations } = (await call('ListRevocations', { id: 'lost-phone' })).body;
  assert.equal(revocations[0].kind, 'REVOCATION_KIND_TOKEN');
});

test('the command revokes and lists', async () => {
  const run = (...args) => grapevine('revoke', ...args, '--data-dir', dataDir);
  assert.match(
    (await run('--subject', 'eve', '--for', '2h', '--yes')).stdout,
    /^Revoked all credentials of eve until /,
  );
  await untilRevoked(await tokenOf(dataDir, 'eve', { iat: 1 }));
  assert.match((await run('--list')).stdout, /^principal +eve .* operator$/m);
});

test('a ban for a time also rejects the tokens that are issued during it', async () => {
  const run = (...args) => grapevine('revoke', ...args, '--data-dir', dataDir);
  const { revocation } = JSON.parse((await run('--subject', 'trudy', '--ban', '2h', '--yes', '--json')).stdout);
  const end = Math.floor(Date.parse(revocation.expiresAt) / 1_000);
  await untilRevoked(await tokenOf(dataDir, 'trudy', { iat: end - 60 }));
  assert.equal(await verdictOn(url, await tokenOf(dataDir, 'trudy', { iat: end + 1 })), 'accepted');
  assert.match((await run('--list')).stdout, /^ban +trudy /m);
  assert.match((await run('--token-id', 'a', '--ban', '2h', '--yes')).stderr, /--ban needs --subject/);
});

test('a sign-out at another gateway revokes its session here', async () => {
  const bff = new HttpClient((await cluster.process('bff-web')).http, { connect: connector({ timeoutMs: 30_000 }) });
  resources.defer(() => bff.destroy());
  const signer = new IdentitySigner(
    readIdentityKey(join(dataDir, 'secrets/edge.key'), 'edge-identity'),
    'bff',
    systemClock,
  );
  const other = new FollowedRevocations({
    source: () => ({ bffs: [{ url: 'bff', healthy: true, probe: bff.send.bind(bff) }], isRequired: true }),
    sign: (one) => signer.sign(one),
    onChange: () => {},
    clock: systemClock,
    logger: createLogger({ name: 'other', level: 'silent' }),
  });
  resources.defer(() => other.stop());
  await other.start();
  const [id, expiresMs] = ['session:1', Date.now() + 600_000];
  await until('the cluster has the sign-out', () => other.revokeSession(id, 'ada', expiresMs).then(() => true));
  await untilRevoked(await tokenOf(dataDir, 'ada', { jti: id }));
  const [{ kind, author }] = (await clientWith(moderator).revocations({ id })).items;
  assert.deepEqual([kind, author], ['SESSION', 'ada']);
});

test('unclear requests are refused', async () => {
  const inAnHour = new Date(Date.now() + 3_600_000);
  for (const json of [
    {},
    { subject: 'a', tokenId: 'b' },
    { token: 'gvk_a_b' },
    { token: moderator, expiresAt: inAnHour },
    { subject: 'a', expiresAt: '2020-01-01T00:00:00Z' },
    { subject: 'a', expiresAt: '1960-01-01T00:00:00Z' },
    { subject: 'a', issuedUntil: inAnHour },
    { tokenId: 'a', issuedUntil: new Date() },
  ]) {
    assert.equal(errorOf(await revokeByRest(json))?.code, 'INVALID_ARGUMENT', JSON.stringify(json));
  }
});

test('all other scopes together can neither write nor read revocations', async () => {
  await revokeByRest({ subject: 'secret-name' });
  const scope = 'messages:read messages:write messages:post messages:erase queues:work cluster:read';
  const token = await tokenOf(dataDir, 'backend', { scope });
  const client = clientWith(token);
  assert.equal(errorOf(await revokeByRest({ subject: 'ada' }, token))?.code, 'FORBIDDEN');
  assert.equal((await request(`${url}/mobile/v1/revocations`, { token })).status, 403);
  assert.equal((await request(`${url}/grapevine.v1.Revocations/ListRevocations`, { token, json: {} })).status, 403);
  await assert.rejects(client.revoke({ subject: 'ada' }), { code: 'FORBIDDEN' });
  await assert.rejects(client.revocations(), { code: 'FORBIDDEN' });

  await assert.rejects(client.publish(revocationsTopic, 'forged'), { code: 'FORBIDDEN' });
  assert.deepEqual((await client.messages(revocationsTopic)).messages, []);
  assert.deepEqual(await client.topics(), []);
  assert.deepEqual((await request(`${url}/mobile/v1/sync`, { token })).body.items, []);
  await assert.rejects(client.queue('spy').define({ topics: [revocationsTopic] }), { code: 'INVALID_ARGUMENT' });
});
