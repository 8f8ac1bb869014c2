import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { fileInventory } from '../files/file-inventory.ts';
import { ManualClock } from '../ports/clock.ts';
import { createMetrics } from '../telemetry/metrics.ts';
import { expiryOf, watchCertificateExpiry } from './certificate-expiry.ts';
import { MutualTls } from './mutual-tls.ts';

const dayMs = 86_400_000;

test('a certificate that ends soon, or has ended, is in a metric, the report of files and the log', async (t) => {
  await using directory = await temporaryFolder();
  const files = new CertificateAuthority(directory.path, 'ours').issue('node');
  const expiresMs = expiryOf(await readFile(files.certFile, 'utf8'));
  const { log, lines } = recordingLog();
  const tls = await MutualTls.open({ files, logger: log });
  t.after(() => tls.stop());
  const secondsLeftAt = async (wallMs: number, shown: MutualTls | undefined): Promise<string | undefined> => {
    const registry = createMetrics('test', 'test');
    watchCertificateExpiry(registry, { 'node.tls': shown }, { clock: new ManualClock(wallMs), logger: log });
    return /^grapevine_certificate_seconds_left\{option="node\.tls".*\} (\S+)$/m.exec(await registry.metrics())?.[1];
  };
  assert.equal(await secondsLeftAt(expiresMs - 15 * dayMs, tls), `${15 * 86_400}`);
  assert.deepEqual(lines, []);
  const expiresAt = new Date(expiresMs).toISOString();
  assert.deepEqual((await fileInventory.report()).certificates, [{ option: 'node.tls', expiresAt }]);
  assert.equal(await secondsLeftAt(expiresMs - dayMs, tls), '86400');
  assert.match(lines.join(), /expires soon/);
  assert.equal(await secondsLeftAt(expiresMs + 1_000, tls), '-1');
  assert.match(lines.join(), /has expired/);
  assert.match((await secondsLeftAt(0, undefined)) ?? '', /Inf/);
  assert.deepEqual((await fileInventory.report()).certificates, []);
});
