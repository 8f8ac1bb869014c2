/**
 * The short form of `npm run bench -- publish-path`, for tuning: sends one kind of request for a few seconds and prints
 * the CPU time of each process.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { formatted } from '../harness.ts';
import { installRivals } from '../rivals.ts';
import { startDefaultCluster } from './default-cluster.ts';
import { putLoad } from './load.ts';
import { apis, pageRequest, publishRequest } from './requests.ts';
import type { Stack } from './stack.ts';
import { startUsualStack } from './usual-stack.ts';

const { values } = parseArgs({
  options: {
    clients: { type: 'string', default: '64' },
    seconds: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '2' },
    /** Only requests whose names contain this text, such as `mobile publish`. */
    only: { type: 'string', default: '' },
    /** Whether to measure the usual stack too. */
    rival: { type: 'boolean', default: false },
  },
});

const directory = mkdtempSync(join(tmpdir(), 'grapevine-bench-'));
const stacks: Stack[] = [];
try {
  stacks.push(await startDefaultCluster('grapevine', join(directory, 'ours')));
  if (values.rival) {
    installRivals(console.error);
    stacks.push(await startUsualStack(directory));
  }
  for (let round = 0; round <= Number(values.rounds); round++)
    await measureAll(round === 0 ? 'warm-up' : `round ${round}`);
} finally {
  for (const stack of stacks) await stack.close();
  rmSync(directory, { recursive: true });
}

async function measureAll(heading: string): Promise<void> {
  const requests = apis.flatMap((api) => [publishRequest(api, 1), publishRequest(api, 2), pageRequest(api)]);
  const load = { seconds: Number(values.seconds), scriptFile: join(directory, 'load.lua') };
  for (const clients of values.clients.split(',').map(Number)) {
    for (const request of requests.filter(({ name }) => name.includes(values.only))) {
      for (const stack of stacks) {
        const { cpu, perSecond, p50, p99, parts } = await putLoad(stack, request, { ...load, clients });
        const each = [...parts].map(([name, used]) => `${name} ${formatted(used)}`).join(', ');
        const times = `${formatted(perSecond)}/s, p50 ${formatted(p50)} ms, p99 ${formatted(p99)} ms`;
        console.log(
          `${heading}: ${stack.name}, ${request.name}, ${clients} clients: ${formatted(cpu)} µs (${each}), ${times}`,
        );
      }
    }
  }
}
