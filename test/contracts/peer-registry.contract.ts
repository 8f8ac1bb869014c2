import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { PeerRegistry } from '@grapevine/shared/registry/peer-registry.ts';
import { until } from '../fixtures/until.ts';

/** A registry and its source. Peers are `host:port`. */
export interface RegistryFixture {
  readonly registry: PeerRegistry;
  /** Changes the content of the source. */
  readonly write: (peers: readonly string[]) => Promise<void>;
  /** Ways to make the source invalid, each with the reason that must appear in the log. */
  readonly corruption: readonly { readonly reason: RegExp; readonly make: () => Promise<void> }[];
  /** Lines that were logged. */
  readonly logged: readonly string[];
}

/** Opens a registry whose source contains `peers`, and closes it after the test. */
export type OpenRegistry = (t: TestContext, peers: readonly string[]) => Promise<PeerRegistry>;
export type OpenChangingRegistry = (t: TestContext, peers: readonly string[]) => Promise<RegistryFixture>;

const deadline = { timeout: 60_000 };

/** Tests for every `PeerRegistry`. */
export function registryContract(name: string, open: OpenRegistry): void {
  test(`${name}: returns the peers of its source without duplicates`, deadline, async (t) => {
    const registry = await open(t, ['127.0.0.1:7201', '127.0.0.2:7201', '127.0.0.1:7201']);
    assert.deepEqual(namesOf(registry), ['127.0.0.1:7201', '127.0.0.2:7201']);
    assert.deepEqual(namesOf(registry), namesOf(registry));
  });

  test(`${name}: rejects invalid addresses`, deadline, async (t) => {
    for (const wrong of ['0.0.0.0:7201', '224.0.0.1:7201', '255.255.255.255:7201', '127.0.0.1:0']) {
      // Each registry decides whether a node may start without peers.
      const refused = (error: unknown): undefined => {
        assert.ok(error instanceof GrapevineError && error.code === 'CONFIG_INVALID', wrong);
      };
      assert.deepEqual((await open(t, [wrong]).catch(refused))?.peers() ?? [], [], wrong);
    }
  });

  test(`${name}: can be stopped twice`, deadline, async (t) => {
    const registry = await open(t, ['127.0.0.1:7201']);
    await registry.stop();
    await registry.stop();
  });
}

/** Tests for every `PeerRegistry` whose source can change. */
export function changingRegistryContract(name: string, open: OpenChangingRegistry): void {
  test(`${name}: reports each change once`, deadline, async (t) => {
    const { registry, write } = await open(t, ['127.0.0.1:7201']);
    const told = listen(registry);
    await write(['127.0.0.1:7201', '127.0.0.2:7201']);
    await until('the second peer', () => namesOf(registry).length === 2, 30_000);
    await write(['127.0.0.2:7201']);
    await until('the second alone', () => namesOf(registry).length === 1, 30_000);
    assert.deepEqual(told, [['127.0.0.1:7201', '127.0.0.2:7201'], ['127.0.0.2:7201']]);
  });

  test(`${name}: keeps its peers while its source is invalid, logs the reason, and recovers`, deadline, async (t) => {
    const { registry, write, corruption, logged } = await open(t, ['127.0.0.1:7201']);
    const told = listen(registry);
    for (const { reason, make } of corruption) {
      await make();
      await until(`${reason} in the log`, () => logged.some((line) => reason.test(line)), 30_000);
      assert.deepEqual(namesOf(registry), ['127.0.0.1:7201']);
    }
    assert.deepEqual(told, []);
    await write(['127.0.0.3:7201']);
    await until('the new peer', () => namesOf(registry)[0] === '127.0.0.3:7201', 30_000);
    assert.deepEqual(told, [['127.0.0.3:7201']]);
  });

  test(`${name}: does not call removed listeners`, deadline, async (t) => {
    const { registry, write } = await open(t, ['127.0.0.1:7201']);
    registry.onChange(() => assert.fail('called after its removal'))();
    const told = listen(registry);
    await write(['127.0.0.2:7201']);
    await until('the change', () => told.length === 1, 30_000);
  });
}

function listen(registry: PeerRegistry): string[][] {
  const told: string[][] = [];
  registry.onChange((peers) => told.push(peers.map(({ host, port }) => `${host}:${port}`)));
  return told;
}

function namesOf(registry: PeerRegistry): string[] {
  return registry.peers().map(({ host, port }) => `${host}:${port}`);
}
