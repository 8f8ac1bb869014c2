import assert from 'node:assert/strict';
import { test } from 'node:test';
import { grapevine } from '../e2e/command.ts';
import { until } from '../fixtures/until.ts';
import { Generator } from './overload/generator.ts';
import { checkHealth } from './overload/health-checks.ts';
import { loads } from './overload/loads.ts';
import { startSite } from './overload/site.ts';

test('an overloaded cluster refuses calls, passes its health checks, says so, loses nothing and recovers', async () => {
  // No machine serves the burst below within this time.
  await using site = await startSite(false, { GRAPEVINE_GATEWAY__LOAD__MAX_LOOP_DELAY_MS: '50' });
  await using load = await loads.publishes(site.cluster);
  const target = { ...site.gateway, keepsConnections: true };
  using generator = new Generator(target, load.requestOf);
  const outcomes = await generator.closedLoop(1, 100);
  const checks = [];
  await until(
    'calls are refused',
    async () => {
      const [sent, checked] = await Promise.all([
        generator.closedLoop(1_000, 2_000),
        checkHealth({ gateway: target, others: site.others, ms: 2_000 }),
      ]);
      for (const outcome of sent) outcomes.push(outcome);
      checks.push(...checked);
      return sent.some(({ result }) => result !== 'ok');
    },
    120_000,
  );
  const resultsOf = (all) => new Set(all.map(({ result }) => result));
  assert.deepEqual(resultsOf(outcomes), new Set(['ok', 'OVERLOADED']));
  assert.deepEqual(resultsOf(checks), new Set(['ok']));

  const { gateway, operatorToken } = site.cluster;
  const saysOverloaded = async () => {
    const burst = generator.closedLoop(1_000, 500);
    const { stdout } = await grapevine('status', '--url', gateway, '--token', operatorToken);
    for (const outcome of await burst) outcomes.push(outcome);
    return /gateway \S+ is overloaded/.test(stdout);
  };
  await until('status names the gateway', saysOverloaded, 120_000);

  assert.deepEqual(resultsOf(await generator.closedLoop(1, 200)), new Set(['ok']));
  const acknowledged = outcomes.filter(({ result }) => result === 'ok').map(({ number }) => number);
  assert.equal(await load.countLost(acknowledged), 0);
});
