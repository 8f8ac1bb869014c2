import assert from 'node:assert/strict';
import { copyFile, rm, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { loadConfig } from '../config/load.ts';
import { fileInventory } from '../files/file-inventory.ts';
import { WatchedFiles } from '../files/watched-files.ts';
import { createLogger } from '../process/logging.ts';
import { createMetrics } from '../telemetry/metrics.ts';
import { nextStartReader } from './next-start.ts';

const logger = createLogger({ name: 'test', level: 'silent' });

test('a process reports each file that would stop its next start, until it is restored', async () => {
  await using directory = await temporaryFolder();
  await using opened = new AsyncDisposableStack();
  const [file, watched, unwatched, other] = ['grapevine.yaml', 'a', 'b', 'c'].map(
    (name) => `${directory.path}/${name}`,
  );
  const naming = (path) =>
    `gateway: {auth: {jwksFile: ${watched}}}\nbffWeb: {persistedOperationsFile: ${path}}\nnode: {name: own}`;
  const texts = { [file]: naming(unwatched), [watched]: '{}', [unwatched]: '{}' };
  for (const [path, text] of Object.entries(texts)) await writeFile(path, text);
  const sources = { file, environment: {} };
  fileInventory.readNextStart = await nextStartReader(loadConfig(sources), sources);
  const keys = await WatchedFiles.open({ what: 'keys', paths: [watched], parse: ([text]) => JSON.parse(text), logger });
  opened.defer(() => keys.stop());
  // The pauses of a reload do not keep the process alive.
  opened.use(setInterval(() => {}, 1_000));
  const metrics = createMetrics('test', 'test');
  const reportWith = async (path, text) => {
    await (text === undefined ? rm(path) : writeFile(path, text));
    if (path === watched) await keys.reload();
    return fileInventory.report();
  };

  const authority = new CertificateAuthority(directory.path, 'ca');
  const [{ certFile, keyFile }, { keyFile: wrongKey }] = [authority.issue('own'), authority.issue('other')];
  const withKey = (path) => texts[file].replace('auth:', `tls: {certFile: ${certFile}, keyFile: ${path}}, auth:`);
  assert.deepEqual((await reportWith(file, withKey(keyFile))).rejected, []);

  for (const [changed, text, flaw, path = changed] of [
    ...Object.keys(texts).flatMap((one) => [
      [one, undefined, 'missing'],
      [one, '', 'empty'],
    ]),
    [watched, 'a leaked secret', 'invalid'],
    [file, 'leaked: secret', 'invalid'],
    [file, texts[file].replace('name: own', 'name: other'), 'meant for another host'],
    [file, naming(other), 'missing', other],
    [file, withKey(other), 'missing', other],
    [file, withKey(wrongKey), 'invalid', `${certFile} or ${wrongKey}`],
  ]) {
    const report = await reportWith(changed, text);
    assert.deepEqual(report.rejected, [{ path, flaw }]);
    assert.doesNotMatch(JSON.stringify(report), /leaked/);
    assert.match(await metrics.metrics(), /^grapevine_files_rejected\{.*\} 1$/m);
    // This waits for the check that the scrape has started.
    await fileInventory.report();
    assert.deepEqual((await reportWith(changed, texts[changed])).rejected, []);
  }

  const before = await fileInventory.report();
  assert.deepEqual(
    before.files.map(({ option }) => option),
    ['gateway.auth.jwksFile'],
  );
  const { settings } = await reportWith(file, texts[file].replace('auth: {', 'port: 1, auth: {issuer: other, '));
  const changed = settings.filter(({ fingerprints }, i) => fingerprints[0] !== before.settings[i].fingerprints[0]);
  assert.deepEqual(
    changed.map(({ option }) => option),
    ['gateway.auth'],
  );
});

test('the default files of a removed section count only if its service would still start', async () => {
  await using directory = await temporaryFolder();
  const [file, token] = [`${directory.path}/grapevine.yaml`, `${directory.path}/webhooks.key`];
  await writeFile(token, 'secret');
  await writeFile(file, `node: {}\nwebhooks: {tokenFile: ${token}}`);
  const sources = { file, environment: {} };
  const ofHost = await nextStartReader(loadConfig(sources), sources, ['node', 'webhooks']);
  const ofService = await nextStartReader(loadConfig(sources), sources);
  const missing = [{ path: 'data/secrets/webhooks.token', flaw: 'missing' }];

  await writeFile(file, 'node: {}\nwebhooks: {}');
  assert.deepEqual((await ofHost()).rejected, missing);

  await writeFile(file, 'node: {}');
  assert.deepEqual((await ofHost()).rejected, []);
  assert.deepEqual((await ofService()).rejected, missing);
});

test('a certificate that was renewed without its key is reported once, although nothing watches it', async () => {
  await using directory = await temporaryFolder();
  const authority = new CertificateAuthority(directory.path, 'ca');
  const [{ certFile, keyFile }, renewed] = [authority.issue('own'), authority.issue('renewed')];
  const file = `${directory.path}/grapevine.yaml`;
  const redis = { url: 'rediss://127.0.0.1:1', tls: { certFile, keyFile } };
  await writeFile(file, JSON.stringify({ gateway: { rateLimit: { redis } } }));
  const sources = { file, environment: {} };
  const read = await nextStartReader(loadConfig(sources), sources);
  await copyFile(renewed.certFile, certFile);
  assert.deepEqual((await read()).rejected, [{ path: `${certFile} or ${keyFile}`, flaw: 'invalid' }]);
  await writeFile(certFile, '');
  assert.deepEqual((await read()).rejected, [{ path: certFile, flaw: 'empty' }]);
});

test('a file that names its first node is meant for another host only if a node of another name runs', async (t) => {
  await using directory = await temporaryFolder();
  const file = `${directory.path}/grapevine.yaml`;
  await writeFile(file, 'gateway: {}');
  const sources = { file, environment: {} };
  const read = await nextStartReader(loadConfig(sources), sources);
  await writeFile(file, 'gateway: {}\nnode: {name: added}');
  assert.deepEqual((await read()).rejected, []);
  t.mock.property(fileInventory, 'startedNodeName', 'node-1');
  assert.deepEqual((await read()).rejected, [{ path: file, flaw: 'meant for another host' }]);
});
