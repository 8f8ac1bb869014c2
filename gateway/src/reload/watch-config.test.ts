import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Registry } from '@prometheus-io/client';
import { ConfigReload } from './config-reload.ts';
import { watchConfig } from './watch-config.ts';

test('a file that has changed while the gateway started is reloaded', async (t) => {
  await using directory = await temporaryFolder();
  const sources = { file: join(directory.path, 'grapevine.yaml'), environment: {} };
  writeFileSync(sources.file, 'gateway: {maxBodyBytes: 2000}');
  const config = loadConfig(sources);
  writeFileSync(sources.file, 'gateway: {maxBodyBytes: 3000}');
  const { log: logger } = recordingLog();
  const apply = async (): Promise<void> => {};
  const reload = new ConfigReload({ sources, config, apply, clock: systemClock, logger, metrics: new Registry() });
  const watch = await watchConfig(reload, sources, logger);
  t.after(() => watch.stop());
  await until('it is applied', () => reload.status().version === 2);
  assert.equal(reload.current.gateway.maxBodyBytes, 3_000);
});

test('a valid file that could not be applied is tried again, and its rejection is logged once', async (t) => {
  await using directory = await temporaryFolder();
  const sources = { file: join(directory.path, 'grapevine.yaml'), environment: {} };
  writeFileSync(sources.file, 'gateway: {maxBodyBytes: 2000}');
  const config = loadConfig(sources);
  writeFileSync(sources.file, 'gateway: {maxBodyBytes: 3000}');
  const { log: logger, lines } = recordingLog();
  let failures = 3;
  const apply = async (): Promise<void> => {
    if (failures-- > 0) throw new Error('a key file is missing');
  };
  const reload = new ConfigReload({ sources, config, apply, clock: systemClock, logger, metrics: new Registry() });
  const watch = await watchConfig(reload, sources, logger, 20);
  t.after(() => watch.stop());
  await until('it is applied', () => reload.status().version === 2, 10_000);
  assert.equal(reload.status().refused, undefined);
  assert.equal(lines.filter((line) => line.includes('a key file is missing')).length, 1);
});

test('a file that was missing is no longer rejected when it returns unchanged', async (t) => {
  await using directory = await temporaryFolder();
  const sources = { file: join(directory.path, 'grapevine.yaml'), environment: {} };
  writeFileSync(sources.file, 'gateway: {maxBodyBytes: 2000}');
  const config = loadConfig(sources);
  const { log: logger } = recordingLog();
  const apply = async (): Promise<void> => {};
  const reload = new ConfigReload({ sources, config, apply, clock: systemClock, logger, metrics: new Registry() });
  const watch = await watchConfig(reload, sources, logger);
  t.after(() => watch.stop());
  rmSync(sources.file);
  await until('it is rejected', () => reload.status().refused !== undefined, 10_000);
  writeFileSync(sources.file, 'gateway: {maxBodyBytes: 2000}');
  await until('it is accepted', () => reload.status().refused === undefined, 10_000);
});
