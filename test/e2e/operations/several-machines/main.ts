/**
 * A rehearsal of production. It runs the commands of docs/operations/cluster.md and of the pages that continue
 * it, on machines that are network namespaces, while an application uses the cluster. Then it breaks one thing at a
 * time, and prints how long `status --check` took to name the cause. The goal is 30 s.
 *
 * `--only PHASE,PHASE` runs some phases, and `--all` also those that repeat others or need a quiet machine.
 * If the first phase is `upgrade` or `upgrade-abandoned`, the hosts begin with the previous release.
 * `--faults PATTERN` runs the generated faults whose names match, or with `--part 2/4` a quarter of those.
 * `--keep DIRECTORY` keeps the configurations and logs of all machines. `--upgrade-from DIRECTORY` instead starts
 * separate services of another checkout, which has its packages installed, and upgrades them to this one and back.
 */
import assert from 'node:assert/strict';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import type { GrapevineError } from '@grapevine/client/client-error.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { releasedCheckout } from '../../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { NodeApi, untilRootsEqual } from '../../node-api.ts';
import { Application } from './application.ts';
import { type Fault, otherFaults, portFaults, roleFaults } from './faults.ts';
import { runFaults } from './generated/run-faults.ts';
import { inNamespace } from './in-namespace.ts';
import { balancedUrl, connectTo } from './load-balancer.ts';
import type { Title } from './manual.ts';
import { deadlineMs, Site } from './site.ts';
import { SteadyClient } from './steady-client.ts';
import {
  addWebhooks,
  changeCredentials,
  changeNodes,
  changeRule,
  replaceDeadHost,
  resetNode,
  restoreBackup,
} from './steps.ts';
import { timed } from './timed.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    all: { type: 'boolean', default: false },
    faults: { type: 'string' },
    part: { type: 'string', default: '1/1' },
    keep: { type: 'string' },
    'upgrade-from': { type: 'string' },
    'per-second': { type: 'string', default: '10' },
    'in-namespace': { type: 'boolean', default: false },
  },
});

/** An upgrade includes the commands for a restart. */
const optionalPhases = ['restart', 'upgrade-abandoned', 'calm'];
const steadyClients: SteadyClient[] = [];
/** The checkout with which the hosts begin. The run outside the namespace has installed its packages. */
const first = values.only?.startsWith('upgrade') ? releasedCheckout('0.7.0') : root;

if (values['in-namespace']) {
  const earlier = values['upgrade-from'] && resolve(values['upgrade-from']);
  const site = await Site.open(resolve(values.keep ?? ''), earlier ?? first);
  try {
    await (earlier === undefined ? rehearse(site) : upgradeAndReturn(site, earlier));
  } catch (error) {
    console.error(error, `\nThe check now says:\n${(await site.check()).output}`);
    process.exitCode = 1;
  }
  // All machines end with this process.
  process.exit();
} else {
  await using temporary = await temporaryFolder();
  if (values.keep === undefined) process.argv.push('--keep', temporary.path);
  process.exitCode = await inNamespace(import.meta.filename);
}

async function rehearse(site: Site): Promise<void> {
  await site.installCommandOf(first);
  await timed('start', () => site.follow('Start'));
  await connectTo(site);
  const application = await Application.start(balancedUrl, await site.operatorToken());
  assert.deepEqual(await application.untilWorking(), []);
  const phases = phasesOf(site, application);
  const usual = Object.keys(phases).filter((name) => values.all || !optionalPhases.includes(name));
  for (const name of values.only?.split(',') ?? (values.faults === undefined || values.all ? usual : [])) {
    await timed(name, phases[name] ?? assert.fail(`the phases are ${Object.keys(phases)}`));
  }
  await application.end();
  // The application could not go on: the library rightly gives up when a gateway refuses its token.
  if (values.faults !== undefined) await runFaults(site, new RegExp(values.faults), values.part);
  await application.checkStored(await checkNodes(site));
}

/** Each phase begins and ends with three healthy hosts that run `serve`. */
function phasesOf(site: Site, application: Application): Readonly<Record<string, () => Promise<void>>> {
  const settle = async (): Promise<void> => {
    await site.untilHealthy();
    assert.deepEqual(await application.untilWorking(), []);
  };
  const planned = (step: (site: Site) => Promise<unknown>) => () => step(site).then(settle);
  const suffer = async (faults: readonly Fault[]): Promise<void> => {
    for (const fault of faults) await survive(site, application, fault);
  };
  const gateways = ['a.example', 'b.example'];
  return {
    credentials: planned(changeCredentials),
    webhooks: planned(addWebhooks),
    // Before the rule, which a new host would lack.
    nodes: planned(changeNodes),
    rule: planned(changeRule),
    // Before the replacement, after which the third host and its node have different names.
    reset: planned(resetNode),
    replace: planned(replaceDeadHost),
    restart: planned(() => unnoticed(site, 'Restart', gateways)),
    'upgrade-abandoned': planned(async () => {
      await site.pack(root);
      await site.pack(first, 'grapevine-0.7.0.tgz');
      await site.installCommandOf(root);
      // The first block leaves out the last host.
      await site.follow('Upgrade').then(settle);
      await unnoticed(site, 'Abandon an upgrade', gateways);
      assert.doesNotMatch((await site.check()).output, /different versions/);
    }),
    upgrade: planned(async () => {
      await site.pack(root);
      // The loop of the earlier release's manual has to end too.
      await site.installCommandAfterCheckOf(first);
      await unnoticed(site, 'Upgrade', gateways, [0, 1]);
      await site.installCommandOf(root);
      await site.follow('Change options and credentials');
    }),
    backup: planned(() => restoreBackup(site, settle)),
    calm: planned(async () => {
      for (let count = 0; count < 20; count++) {
        const { passed, output } = await site.check();
        assert.ok(passed, output);
      }
    }),
    roles: planned(async () => {
      await site.follow('Move a host to separate services', { a: 'b' }).then(settle);
      await suffer(roleFaults(site));
      await site.follow('Move a host to `serve`', { a: 'b' });
    }),
    ports: () => suffer(portFaults(site)),
    others: () => suffer(otherFaults(site, application)),
  };
}

/** The check must fail and name the cause. After the repair, it must pass, and the application must work. */
async function survive(site: Site, application: Application, { name, headline, cause, repair }: Fault): Promise<void> {
  await cause();
  await timed(`  ${name}: named`, async () => {
    const check = await site.checkUntil(`${headline}`, (one) => headline.test(one.headline));
    assert.ok(!check.passed, check.output);
  });
  await repair();
  await timed(`  ${name}: the check passes`, () => site.untilHealthy());
  const failures = await timed(`  ${name}: then the application works`, () => application.untilWorking());
  for (const error of failures) assert.equal((error as GrapevineError).retryable, true, `${error}`);
}

async function upgradeAndReturn(site: Site, earlier: string): Promise<void> {
  await timed('start', () => site.follow('Give each role its own hosts'));
  await connectTo(site);
  for (const checkout of [root, earlier]) {
    await site.pack(checkout);
    await timed('upgrade', () => unnoticed(site, 'Upgrade separate services', ['f.example', 'g.example']));
  }
  await checkNodes(site);
}

/** Follows a section during which even a client without retries must get no error. */
async function unnoticed(site: Site, title: Title, gateways: readonly string[], blocks = [0]): Promise<void> {
  const urls = gateways.map((host) => `https://${host}:8443`);
  const client = new SteadyClient(`steady-${steadyClients.length}`, urls, await site.operatorToken());
  steadyClients.push(client);
  const follow = async (): Promise<void> => {
    for (const block of blocks) await site.follow(title, {}, block);
  };
  await client.runDuring(follow, Number(values['per-second']));
}

/** Returns the nodes once they agree. Each must have every acknowledged message of the steady clients exactly once. */
async function checkNodes(site: Site): Promise<NodeApi[]> {
  const key = readIdentityKey(join(site.desk, 'deployment/secrets/cluster.key'), 'node-identity');
  const signer = new IdentitySigner(key, 'node', systemClock);
  const nodes = site.hosts.map((host) => new NodeApi(host, `https://${host}:7101`, signer));
  await untilRootsEqual(nodes, deadlineMs);
  for (const client of steadyClients) await client.checkStored(nodes);
  return nodes;
}
