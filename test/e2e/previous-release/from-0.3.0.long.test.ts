/**
 * A rolling upgrade from release 0.3.0, and the way back in the same order, so that every layer runs before both
 * versions of the layer below. One application publishes and subscribes all the time. Each step continues with the
 * cluster of the step before.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { root } from '../../runner/test-files.ts';
import { type Application, startApplication } from './application.ts';
import { bffs, checkFeatures, startReleased, type Upgrade } from './rolling-upgrade.ts';

const steps = [
  ['one new node beside two old ones', 'new', ['node-1']],
  ['old BFFs on new nodes', 'new', ['node-2', 'node-3']],
  ['an old gateway before new BFFs', 'new', bffs],
  ['only new processes', 'new', ['gateway']],
  ['two old nodes beside a new one, on data that new nodes wrote', 'old', ['node-1', 'node-2']],
  ['new BFFs on old nodes', 'old', ['node-3']],
  ['a new gateway before old BFFs', 'old', bffs],
] as const;

const released = releasedCheckout('0.3.0');
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let upgrade: Upgrade;
let application: Application;
let isOldWebStopping = false;

/**
 * While it stops, the bff-web of release 0.3.0 accepts a WebSocket on an idle connection of the gateway. It
 * never closes that one, and exits with 1 at its deadline. So the application cannot open one during that time.
 */
async function stopOldWeb(): Promise<void> {
  isOldWebStopping = true;
  try {
    await upgrade.cluster.stop('bff-web');
  } finally {
    isOldWebStopping = false;
  }
}

before(async () => {
  upgrade = await startReleased(resources, released);
  const nowhere = `ws://127.0.0.1:${await lastingPort()}`;
  class ApplicationSocket extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(isOldWebStopping ? nowhere : url, protocols);
    }
  }
  application = startApplication(upgrade.connectOld({ WebSocket: ApplicationSocket }));
});

for (const [index, [name, age, processes]] of steps.entries()) {
  test(name, async (t) => {
    if (age === 'new' && processes === bffs) await stopOldWeb();
    for (const process of processes) await upgrade.cluster.run(process, age === 'new' ? root : released);
    await checkFeatures(t, upgrade, index);
  });
}

test('the application received each of its messages once, all roots are equal, and no process logged an error', async () => {
  await application.assertComplete(upgrade.cluster);
  assert.deepEqual(upgrade.cluster.errors, []);
});
