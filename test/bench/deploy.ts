/** What callers lose while the instances of a service are replaced. */
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { type Balancer, balancers } from './deploy/balancers.ts';
import { cases, Users } from './deploy/cases.ts';
import { openSite } from './deploy/site.ts';
import type { Benchmark } from './harness.ts';
import { simultaneous } from './proxies/simultaneous.ts';

/** Time for the first health checks and DNS queries of a proxy. */
const settleMs = 3_000;

export const deploy: Benchmark = {
  name: 'deploy',
  title: 'deploys under load',
  figures: cases.flatMap(({ figures }) => figures),
  rounds: 3,
  quickRounds: 1,
  prepare: async () => ({ contenders: simultaneous(balancers, figuresOf) }),
};

/** Runs all cases at once through a new process of the proxy. */
async function figuresOf(balancer: Balancer): Promise<number[]> {
  await using opened = new AsyncDisposableStack();
  const site = await openSite(opened.use(await temporaryFolder()).path, opened);
  const { port, child } = await balancer.start(site);
  const ended = once(child, 'exit');
  opened.defer(async () => void (child.kill('SIGKILL') && (await ended)));
  await delay(settleMs);
  const figures = cases.map((one) => one.run(site, new Users(`http://127.0.0.1:${port}/${one.name}`)));
  return (await Promise.all(figures)).flat();
}
