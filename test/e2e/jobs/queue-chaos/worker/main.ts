/**
 * Workers that a test starts and kills: `node main.ts KEY_FILE GROUP WORKERS SEED_URL …`. They call nodes as a BFF
 * does. Prints `run RECEIPT=BODY …` when it gets jobs, and `settled RECEIPT …` when a node has confirmed their
 * settlements.
 */
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { Job } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { readIdentityKey } from '../../../../fixtures/key-files.ts';

const [keyFile = '', group = '', workers = '', ...seeds] = process.argv.slice(2);
const cluster = new ClusterClient({
  name: 'workers',
  seeds,
  signer: new IdentitySigner(readIdentityKey(keyFile, 'node-identity'), 'node', systemClock),
  clock: systemClock,
  random: systemRandom,
  requestTimeoutMs: 30_000,
});
const caller: Caller = { identity: { subject: 'worker', scopes: ['queues:work', 'messages:read'] } };
/** Some jobs fail, so that they are tried again. */
const failureRate = 0.01;

/**
 * Resolves when the line is in the pipe. While the pipe is full, lines wait in this process, and a kill would lose
 * them.
 */
async function report(what: string, items: readonly string[]): Promise<void> {
  if (items.length > 0) await new Promise((written) => process.stdout.write(`${what} ${items.join(' ')}\n`, written));
}

async function work(): Promise<never> {
  for (;;) {
    try {
      const { jobs } = await cluster.call(caller, 'lease', { group, count: 20, waitMs: 5_000 });
      await report(
        'run',
        jobs.map(({ receipt, message }) => `${receipt}=${message.body}`),
      );
      await delay(systemRandom.float() * 20);
      if (jobs.length > 0) await settle(jobs);
    } catch {
      // The node that was asked has been killed or cut off. Its jobs return when their leases have ended.
      await delay(100);
    }
  }
}

async function settle(jobs: readonly Job[]): Promise<void> {
  const settlements = jobs.map(({ receipt }) =>
    systemRandom.float() < failureRate
      ? ({ outcome: 'retry', receipt, reason: 'by chance', delayMs: 100 } as const)
      : ({ outcome: 'done', receipt } as const),
  );
  const { results } = await cluster.call(caller, 'settle', { group, settlements });
  const isDone = (i: number): boolean => results[i] === 'settled' && settlements[i]?.outcome === 'done';
  await report(
    'settled',
    settlements.filter((_, i) => isDone(i)).map(({ receipt }) => receipt),
  );
}

await Promise.all(Array.from({ length: Number(workers) }, work));
