import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { erasingSettingsOf, otherSettingsIn } from './erasing-settings.ts';
import { SharedSettings } from './shared-settings.ts';

const settingsWith = (node, archive) =>
  erasingSettingsOf(configSchema.parse({ node: { queues: { voters: ['a', 'b', 'c'] }, ...node }, archive }));
const usual = settingsWith({});
const changed = {
  retention: settingsWith({ retention: [{ topics: '*', maxAgeSeconds: 1 }] }),
  pruneAfterSeconds: settingsWith({ pruneAfterSeconds: 1 }),
  voters: settingsWith({ queues: {} }),
  archive: settingsWith({}, { servers: ['archive:4222'] }),
};
const down = undefined;

/** Returns a function that starts a node, always on the same data. */
async function newHost() {
  const { log: store } = await MemoryLogStore.open(nodeTreeHash);
  const stateOf = (settings) => {
    const { rulesDigest, digests } = new SharedSettings({ settings, store });
    return { rules: rulesDigest, voters: settings.voters, settings: digests };
  };
  return (settings, { isInsecure = false, reachable = [] } = {}) => {
    let isAlone = false;
    const replica = { hasJoined: true, membership: { reachable: () => reachable } };
    const shared = new SharedSettings({ settings, store, replica, isInsecure }, () => isAlone);
    const told = (state) => ({ rules: state.rules, otherSettings: otherSettingsIn(state, shared.digests) });
    const erasesAmong = async (...others) => {
      isAlone = others.length === 0;
      const statuses = others.map((other, i) => ({ name: 'bc'[i], ...(other && told(stateOf(other))) }));
      shared.note(statuses, true);
      await shared.save(0);
      return shared.mayErase;
    };
    return { shared, erasesAmong, stateOf };
  };
}

for (const name of Object.keys(usual)) {
  test(`a change of ${name} pauses erasing until most members have it`, async () => {
    const start = await newHost();
    await start(usual).erasesAmong(usual, usual);
    const { shared, erasesAmong } = start(changed[name]);
    assert.equal(shared.mayErase, false);
    assert.equal(await erasesAmong(down, down), false);
    assert.match(shared.pause, /too few members respond/);
    assert.equal(await erasesAmong(usual, usual), false);
    assert.equal(shared.pause, `This node erases nothing by rule, because it differs from b and c in ${name}.`);
    assert.equal(await erasesAmong(changed[name], usual), true);
    assert.equal(shared.pause, undefined);
  });
}

test('the last shared settings count across restarts, until most members have others', async () => {
  const start = await newHost();
  await start(usual).erasesAmong(usual, down);
  await start(changed.voters).erasesAmong(usual, usual);
  const { shared, erasesAmong } = start(usual);
  assert.equal(shared.mayErase, false);
  assert.equal(await erasesAmong(down, down), true);
  assert.equal(await erasesAmong(changed.voters, down), true);
  assert.equal(await erasesAmong(changed.voters, changed.voters), false);
  assert.equal(await start(usual).erasesAmong(down, down), false);
});

test('of two nodes, the one that has not changed goes on', async () => {
  const { erasesAmong } = (await newHost())(usual);
  assert.equal(await erasesAmong(usual), true);
  assert.equal(await erasesAmong(changed.retention), true);
});

test('a node is its own majority only while it is alone', async () => {
  const { erasesAmong } = (await newHost())(changed.voters);
  assert.equal(await erasesAmong(), true);
  assert.equal(await erasesAmong(down), false);
  assert.equal(await erasesAmong(usual), false);
});

test('in insecure mode, new settings count once gossip reaches most members', async () => {
  const start = await newHost();
  await start(usual).erasesAmong();
  assert.equal(await start(changed.retention, { isInsecure: true }).erasesAmong(down, down), false);
  assert.equal(await start(changed.retention, { isInsecure: true, reachable: ['b'] }).erasesAmong(down, down), true);
});
