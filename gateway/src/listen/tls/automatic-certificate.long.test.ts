import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { setDefaultCACertificates } from 'node:tls';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { startPebble } from '@grapevine/test/fixtures/servers/pebble.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Registry } from '@prometheus-io/client';
import { openHttpPort } from '../http-port.ts';
import { AutomaticCertificate, certificateFileOf } from './automatic-certificate.ts';

test('a certificate is renewed with a third of its life left; a failure keeps it, counts, and is retried slowly', async () => {
  await using folder = await temporaryFolder();
  const httpPort = await lastingPort();
  await using pebble = await startPebble(folder.path, ['api.test'], httpPort);
  setDefaultCACertificates([await readFile(pebble.caFile, 'utf8')]);
  const acme = { domains: ['api.test'], directory: pebble.directory, folder: `${folder.path}/acme` };
  const { gateway } = configSchema.parse({ gateway: { httpPort, tls: { acme } } });
  const stored = () => readFile(certificateFileOf(gateway.tls.acme), 'utf8');
  const errors = [];
  const logger = { info() {}, error: ({ err, retryInMinutes }) => errors.push([retryInMinutes, err.message]) };
  const portsAt = (wallMs) => {
    const clock = new ManualClock();
    clock.jumpWall(wallMs - clock.wallMs());
    return { clock, logger, metrics: new Registry() };
  };
  const serve = async (wallMs) => {
    const opened = new AsyncDisposableStack();
    await openHttpPort(gateway, portsAt(wallMs), opened);
    return opened;
  };

  const first = await serve(Date.now());
  const pem = await until('there is a certificate', async () => (await stored()) || undefined);
  await first.disposeAsync();
  const { validFromDate, validToDate } = new X509Certificate(pem);
  const at = (share) => +validFromDate + share * (validToDate - validFromDate);

  // Nothing responds to challenges now.
  const ports = portsAt(at(0.66));
  using certificate = await AutomaticCertificate.open(gateway.tls.acme, ports);
  await certificate.keepValid();
  assert.deepEqual(errors, []);
  ports.clock.jumpWall(at(0.67) - at(0.66));
  for (const [i, minutes] of [60, 15, 30].entries()) {
    ports.clock.advance(minutes * 60_000);
    await until('an order fails', () => errors.length > i);
  }
  assert.deepEqual(
    errors.map(([minutes]) => minutes),
    [15, 30, 60],
  );
  assert.match(errors[0][1], /a challenge has failed.*api\.test/);
  assert.equal(certificate.failures, 3);
  assert.equal(await stored(), pem);

  await using _again = await serve(at(0));
  ports.clock.advance(60 * 60_000);
  await until('it is renewed', () => certificate.failures === 0);
  assert.notEqual(await stored(), pem);

  // A damaged file is replaced, and does not prevent a start.
  const damage = () => writeFile(certificateFileOf(gateway.tls.acme), pem.slice(0, 300));
  await damage();
  await certificate.keepValid();
  assert.ok(new X509Certificate(await stored()).checkHost('api.test'));
  await damage();
  using _restarted = await AutomaticCertificate.open(gateway.tls.acme, ports);
  assert.equal(await stored(), '');
});
