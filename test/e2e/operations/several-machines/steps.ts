/** What an operator does on purpose. No call of the library may fail meanwhile. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { parseDocument } from 'yaml';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { codeFor } from './manual.ts';
import { deadlineMs, type Site } from './site.ts';

/** Adds an own key and an API key, and renews all certificates. */
export async function changeCredentials(site: Site): Promise<void> {
  const tokens = [await addOwnKey(site), (await site.run(codeFor('add an API key'))).trim()];
  const certificateOf = async (host: string) => new X509Certificate(await site.read(`${host}/tls.pem`)).serialNumber;
  const old = await Promise.all(site.hosts.map(certificateOf));
  for (const host of site.hosts) await site.run(`rm ${codeFor('renew certificates').replace('HOST', host)}`);
  await site.follow('Change options and credentials');
  const ca = await site.read('secrets/ca.pem');
  for (const host of site.hosts) {
    for (const token of tokens) {
      const read = () => request(`https://${host}:8443/mobile/v1/topics/chat/messages`, { token });
      await until(`${host} accepts the new key`, async () => (await read()).status === 200, deadlineMs);
    }
    const renewed = await certificateOf(host);
    assert.ok(!old.includes(renewed));
    for (const port of [7101, 8081, 8082, 8083, 8443]) {
      const isRenewed = async () => (await servedCertificate(host, port, ca)) === renewed;
      await until(`${host}:${port} has the new certificate`, isRenewed, deadlineMs);
    }
  }
}

/** Returns a token that the new key has signed. */
async function addOwnKey(site: Site): Promise<string> {
  const { privateKey, publicKey } = await generateKeyPair('EdDSA');
  const header = { alg: 'EdDSA', kid: 'backend-1' };
  const { keys } = JSON.parse(await site.read('secrets/jwks.json'));
  const added = { ...(await exportJWK(publicKey)), ...header };
  await writeFile(join(site.desk, codeFor('accept the')), JSON.stringify({ keys: [...keys, added] }));
  return new SignJWT({ scope: 'messages:read:chat', iss: 'grapevine', aud: 'grapevine', sub: 'ada' })
    .setProtectedHeader(header)
    .setIssuedAt()
    .setExpirationTime('15 minutes')
    .sign(privateKey);
}

async function servedCertificate(host: string, port: number, ca: string): Promise<string | undefined> {
  const socket = connect({ host, port, ca });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(10_000) });
    return socket.getPeerX509Certificate()?.serialNumber;
  } finally {
    socket.destroy();
  }
}

/** `serve` starts the service of a new section, and the check covers it. */
export async function addWebhooks(site: Site): Promise<void> {
  await site.follow('Start them with `serve`');
  await site.follow('Change options and credentials');
  const runs = async () => (await request('http://a.example:8084/readyz')).status === 200;
  await until('the webhooks are ready', runs, deadlineMs);
  assert.match(await site.read('b.example/processes.json'), /http:\/\/a.example:8084/);
}

export async function changeRule(site: Site): Promise<void> {
  const token = await site.operatorToken();
  const url = 'https://a.example:8443/mobile/v1/topics/metrics/messages';
  await site.run('grapevine publish metrics 17 --acks 2');
  const count = async () => ((await request(url, { token })).body as { items: unknown[] }).items.length;
  await until('the message can be read', async () => (await count()) === 1, deadlineMs);
  for (const host of site.hosts) {
    const config = parseDocument(await site.read(`${host}/grapevine.yaml`));
    config.setIn(['node', 'retention'], [{ topics: 'metrics', maxAgeSeconds: 1 }]);
    await writeFile(join(site.desk, 'deployment', host, 'grapevine.yaml'), config.toString());
    await site.run(codeFor('change an option').replace('HOST', host));
  }
  await site.follow('Change options and credentials');
  await site.follow('Change a rule');
  await until('the new rule erases the message', async () => (await count()) === 0, deadlineMs);
}

/** Adds a node, replaces it after its death, and removes the replacement. */
export async function changeNodes(site: Site): Promise<void> {
  await site.follow('Adding a node');
  await site.checkUntil('h is a member', ({ passed, output }) => passed && /^h +alive/m.test(output));
  await site.run('power_off h.example');
  await site.checkUntil('h is dead', ({ output }) => /^h +dead/m.test(output));
  await site.follow('Another node on a new host');
  await site.checkUntil('j is a member', ({ passed, output }) => passed && /^j +alive/m.test(output));
  await site.follow('Removing a node', { h: 'j' });
}

export async function replaceDeadHost(site: Site): Promise<void> {
  await site.run('power_off c.example');
  await site.follow('A voter on a new host');
  site.third = 'i';
}

/** `meanwhile` makes the backup outdated. */
export async function restoreBackup(site: Site, meanwhile: () => Promise<void>): Promise<void> {
  await site.follow('On several machines');
  await meanwhile();
  await site.follow('On several machines', {}, 1);
}

export async function resetNode(site: Site): Promise<void> {
  assert.match(await site.follow('Reset a node'), /other nodes have all messages that it reported/);
  await site.follow('Reset a node', {}, 1);
}
