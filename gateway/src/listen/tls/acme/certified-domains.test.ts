import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { pino } from 'pino';
import { watchAccountKey } from './account.ts';
import { openCertifiedDomains } from './certified-domains.ts';

for (const [type, options] of [['ec', { namedCurve: 'P-384' }], ['ed25519'], ['rsa', { modulusLength: 1_024 }]]) {
  test(`an unusable ${type} account key does not stop the start, and is logged then and at each order`, async (t) => {
    const fetch = t.mock.method(globalThis, 'fetch', () => Promise.reject(new Error('no authority')));
    await using folder = await temporaryFolder();
    const config = {
      domains: [],
      directory: 'https://authority.test',
      folder: folder.path,
      accountKeyFile: `${folder.path}/key`,
    };
    const { privateKey } = generateKeyPairSync(type, options);
    await writeFile(config.accountKeyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }));
    const lines = [];
    const logger = pino({ level: 'error' }, { write: (line) => lines.push(line) });

    await (await watchAccountKey(config.accountKeyFile, logger)).stop();
    using domains = await openCertifiedDomains(config, {
      clock: new ManualClock(0),
      random: new SeededRandom(1),
      logger,
    });
    assert.equal(lines.length, 1);
    domains.keep(['example.test']);
    await until('the order has failed', () => lines[1]);
    for (const line of lines) assert.match(line, /expected a P-256 key .*\/key, but found/);
    assert.equal(fetch.mock.callCount(), 0);
  });
}
