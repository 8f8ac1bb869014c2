import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { LogOutput } from '@grapevine/shared/process/log-output.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { gatewayService } from '../service.ts';

test('the warnings and opened paths are written before a start or a reload ends', async () => {
  await using directory = await temporaryFolder();
  const sources = { file: join(directory.path, 'grapevine.yaml'), environment: {} };
  const upstreams = { app: { instances: [`http://127.0.0.1:${await lastingPort()}`], healthCheck: 'none' } };
  const jwksFile = join(directory.path, 'jwks.json');
  writeFileSync(jwksFile, JSON.stringify({ keys: [{ kty: 'oct', alg: 'HS256', kid: 'hs', k: 'a'.repeat(43) }] }));
  const settings = { standalone: true, host: '127.0.0.1', port: 0, adminPort: 0, workers: 1, auth: { jwksFile } };
  const write = (...routes) =>
    writeFileSync(sources.file, JSON.stringify({ gateway: { ...settings, upstreams, routes } }));
  const admin = { name: 'admin', path: '/admin/**', upstream: 'app', scopes: 'admin' };
  const shop = { name: 'shop', path: '/shop/**', rewrite: '/', upstream: 'app', scopes: 'public' };
  write(admin, shop);
  await using logFile = await open(join(directory.path, 'log'), 'w');
  const logger = createLogger({ name: 'gateway', level: 'warn', destination: new LogOutput(logFile.fd) });
  const written = () => readFileSync(join(directory.path, 'log'), 'utf8');

  const { parts, reload } = await gatewayService().start(loadConfig(sources), logger, sources);
  await using running = new AsyncDisposableStack();
  for (const part of parts) running.defer(() => part.stop());
  assert.match(written(), /admin guards \/shop\/admin/);
  write({ ...admin, path: '/staff/**' }, shop);
  await reload();
  assert.match(written(), /admin guards \/shop\/staff/);
  assert.match(written(), /"shop".*"\/admin\/\*\*".*the reload has opened a path/);
});
