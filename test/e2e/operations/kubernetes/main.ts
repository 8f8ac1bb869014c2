/**
 * A rehearsal on Kubernetes. It starts a real cluster of one machine in namespaces without a route out, and runs the
 * commands of docs/how-to/containers.md while an application uses Grapevine. It needs root.
 *
 * `--only PHASE,PHASE` runs some phases. If the first one is `upgrade`, the cluster begins with the manifests and the
 * image of the previous release. `--keep DIRECTORY` keeps the configurations, logs and volumes in a new folder.
 */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { root } from '../../../../tools/runner/test-files.ts';
import { releasedCheckout } from '../../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { Application } from '../several-machines/application.ts';
import { inNamespace } from '../several-machines/in-namespace.ts';
import { SteadyClient } from '../several-machines/steady-client.ts';
import { timed } from '../several-machines/timed.ts';
import { createCgroup } from './cgroup.ts';
import { buildGrapevineImage, buildSandboxImage } from './images.ts';
import { Installation } from './installation.ts';
import { deadlineMs, Kubernetes } from './kubernetes.ts';
import { changeConfiguration, changeKeys, currentTag, loseVolume, scale, upgrade } from './steps.ts';

const steps = { upgrade, configuration: changeConfiguration, keys: changeKeys, volume: loseVolume, scale };
type Phase = keyof typeof steps;

/** Publishes of the client without retries. Light, because one machine runs Kubernetes and eleven pods. */
const perSecond = 3;

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: Object.keys(steps).join() },
    keep: { type: 'string' },
    cgroup: { type: 'string', default: '' },
    'in-namespace': { type: 'boolean', default: false },
  },
});
const phases = values.only
  .split(',')
  .map((name) => (name in steps ? (name as Phase) : assert.fail(`the phases are ${Object.keys(steps)}`)));
const current = { checkout: root, tag: currentTag };
const first = phases[0] === 'upgrade' ? { checkout: releasedCheckout('0.7.0'), tag: 'previous' } : current;

if (values['in-namespace']) {
  const directory = resolve(values.keep ?? '');
  const kubernetes = await timed('Kubernetes', () => Kubernetes.start(directory, values.cgroup));
  const installation = await Installation.open(directory, kubernetes);
  try {
    await rehearse(installation);
  } catch (error) {
    console.error(error, `\n${await kubernetes.kubectl('get', 'pods,events')}`);
    console.error(await kubernetes.kubectl('logs', '--selector=app.kubernetes.io/name', '--prefix').catch(String));
    console.error(`The check now says:\n${(await installation.check()).output}`);
    process.exitCode = 1;
  }
  // Kubernetes and its pods end with this process.
  process.exit();
} else {
  assert.equal(process.getuid?.(), 0, 'Kubernetes needs root');
  await using temporary = await temporaryFolder();
  const directory = resolve(values.keep ?? temporary.path);
  mkdirSync(directory, { recursive: true });
  buildSandboxImage(directory);
  for (const { checkout, tag } of new Set([first, current])) buildGrapevineImage(directory, checkout, tag);
  await using cgroup = createCgroup();
  process.argv.push('--keep', directory, '--cgroup', cgroup.name);
  process.exitCode = await inNamespace(import.meta.filename, 'real root');
}

async function rehearse(installation: Installation): Promise<void> {
  await installation.takeManifests(first.checkout, first.tag);
  await timed('install', () => installation.follow('Install'));
  // With the manifests of 0.7.0, the check lacks the gateways' metrics, and never passes.
  if (first === current) await timed('check', () => installation.follow('Check the cluster'));
  const [url, token] = [await installation.gatewayUrl(), await installation.operatorToken()];
  await installation.run(
    `echo 'export GRAPEVINE_URL=${url}' >> deployment/operator.env; source deployment/operator.env`,
  );
  const application = await Application.start(url, token);
  assert.deepEqual(await application.untilWorking(), []);

  const steadyClient = new SteadyClient('steady', [url], token);
  for (const phase of phases) {
    const work = async (): Promise<void> => {
      await steps[phase](installation);
      await installation.untilHealthy();
    };
    // A lost disk may take messages with it that only one node has acknowledged, as those of the steady client are.
    await timed(phase, () => (phase === 'volume' ? work() : steadyClient.runDuring(work, perSecond)));
    assert.deepEqual(await application.untilWorking(), []);
  }

  await application.end();
  const nodes = await installation.nodes();
  await untilRootsEqual(nodes, deadlineMs);
  await application.checkStored(nodes);
  await steadyClient.checkStored(nodes);
}
