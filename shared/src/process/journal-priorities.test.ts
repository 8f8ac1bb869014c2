import assert from 'node:assert/strict';
import { open, readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { LogOutput } from './log-output.ts';
import { createLogger } from './logging.ts';

/** Logs a line at each level, and two of a worker. Returns what stands before the JSON of these lines. */
async function prefixesWith(journalStreamOf) {
  await using directory = await temporaryFolder();
  await using file = await open(`${directory.path}/log`, 'w');
  const destination = new LogOutput(file.fd, journalStreamOf(await file.stat({ bigint: true })));
  const logger = createLogger({ name: 'test', level: 'trace', destination });
  for (const level of ['fatal', 'error', 'warn', 'info', 'debug', 'trace']) logger[level]('\n{"level":"fatal"}');
  destination.write('{"level":"info"}\n{"level":"error"}\n');
  await until('all lines are written', () => destination.end());
  return (await readFile(`${directory.path}/log`, 'utf8')).replaceAll(/\{.*\n/g, '');
}

test('each line for the journal has its priority', async () => {
  assert.equal(await prefixesWith(({ dev, ino }) => `${dev}:${ino}`), '<2><3><4><6><7><7><6><3>');
});

test('lines for any other output are plain JSON', async () => {
  assert.equal(await prefixesWith(() => undefined), '');
  assert.equal(await prefixesWith(({ dev, ino }) => `${dev}:${ino + 1n}`), '');
});
