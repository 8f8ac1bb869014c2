/**
 * A seeded mix of writes, erasures, expiry, outages and new permissions, after which a page is compared with a new one.
 */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { Grapevine, GrapevineError } from '@grapevine/client/connect.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import { useMessages, useTopicState, useUnread } from '@grapevine/client/react/hooks.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { Relay } from '../../../fixtures/relay.ts';
import { until } from '../../../fixtures/until.ts';
import { type HooksCluster, smallBytes } from './hooks-cluster.ts';
import { type Mounted, mount } from './mount.ts';

const rounds = 3;
const stepsPerRound = 20;
const pageSize = 3;
const cards = ['a', 'b', 'c', 'd'];
/** A flood leaves room for this much, so that it takes some earlier messages and leaves others. */
const keptBytes = 800;

interface Topics {
  readonly room: string;
  readonly board: string;
}

function usePage({ room, board }: Topics) {
  return {
    list: useMessages(room, { pageSize }),
    newest: useTopicState(room),
    unread: useUnread(room, { reader: 'nobody' }),
    board: useTopicState(board),
  };
}

type Page = Mounted<ReturnType<typeof usePage>>;

/** Throws with the steps so far if the pages still differ after a long time. */
export async function playScenario(cluster: HooksCluster, seed: number): Promise<void> {
  await using relay = await Relay.start(cluster.gateway);
  const scenario = new Scenario(cluster, relay, seed);
  await scenario.play().catch((cause: Error) => {
    throw new Error(`after ${scenario.steps.join(', ')}: ${(cause.cause as Error | undefined)?.message}`, { cause });
  });
}

class Scenario {
  readonly steps: string[] = [];
  readonly #cluster: HooksCluster;
  readonly #relay: Relay;
  readonly #gatewayPort: number;
  readonly #seed: number;
  readonly #random: SeededRandom;
  readonly #topics: Topics;
  readonly #client: Grapevine;
  /** The calls of the page that have not ended. They wait during an outage. */
  readonly #calls: Promise<unknown>[] = [];
  #mayRead = true;

  constructor(cluster: HooksCluster, relay: Relay, seed: number) {
    this.#cluster = cluster;
    this.#relay = relay;
    this.#gatewayPort = relay.targetPort;
    this.#seed = seed;
    this.#random = new SeededRandom(seed);
    this.#topics = { room: `small/${seed}/room`, board: `small/${seed}/board` };
    this.#client = cluster.connect({ url: `http://${relay.address}`, token: () => this.#token('ada', this.#mayRead) });
  }

  async play(): Promise<void> {
    const client = this.#client;
    const outbox = this.#seed % 2 === 0 ? client.outbox({ storage: memoryStorage(), onRefused() {} }) : undefined;
    using _client = { [Symbol.dispose]: () => client.close() };
    const bob = this.#cluster.connect({ token: await this.#token('bob', true) });
    using other = mount({ client: bob }, () => usePage(this.#topics));
    for (let i = 0; i < 2 * pageSize; i++) await other.now.list.send(`early ${i}`);
    using page = mount({ client, outbox }, () => usePage(this.#topics));
    for (let round = 0; round < rounds; round++) {
      for (let step = 0; step < stepsPerRound; step++) await this.#step(page, other);
      await this.#reconnect();
      if (!this.#mayRead) await this.#togglePermission();
      await Promise.all(this.#calls.splice(0));
      await outbox?.flushed();
      await this.#compare([page, other], bob);
      this.steps.push('compared');
    }
  }

  async #step(page: Page, other: Page): Promise<void> {
    const actor = this.#random.below(2) === 0 ? page : other;
    const { list, board } = actor.now;
    // Every step takes the same random numbers, whatever the pages show, so that a seed decides the kinds of steps.
    const [place, topic] = [this.#random.float(), this.#pick([this.#topics.room, this.#topics.board])];
    const card = this.#pick(cards);
    const shown = list.messages.filter(({ key }) => key !== undefined);
    const message = shown[Math.floor(place * shown.length)];
    const text = `step ${this.steps.length}`;
    const call = (started: Promise<unknown> | undefined): void => {
      // A user may not remove a message of the other one, or one whose edit waits. A long outage fails a call.
      const isExpected = ({ code, message, retryable }: GrapevineError) =>
        retryable || /FORBIDDEN|NOT_FOUND|An edit/.test(code ?? message);
      this.#calls.push(Promise.resolve(started).catch((error) => assert.ok(isExpected(error), error)));
    };
    const steps: Record<string, () => unknown> = {
      send: () => call(list.send(text)),
      edit: () => call(message && list.edit(message, text)),
      remove: () => call(message && list.remove(message)),
      set: () => call(board.set(card, text)),
      race: () => call(Promise.all([page, other].map(({ now }, i) => now.board.set(card, `${text}/${i}`)))),
      end: () => call(board.remove(card)),
      erase: () => this.#erase(topic, place),
      eraseEnd: () => this.#endAndErase(topic, card),
      expire: () => this.#cluster.flood(topic, keptBytes),
      cut: () => this.#cut(),
      reconnect: () => this.#reconnect(),
      permission: () => this.#togglePermission(),
    };
    const often = ['send', 'edit', 'set', 'erase'];
    const name = this.#pick([...Object.keys(steps), ...often, ...often, 'reconnect']);
    this.steps.push(name);
    await steps[name]?.();
    // This only varies how steps overlap. No result depends on it.
    await delay(this.#random.below(60));
  }

  /** Erases one of the last stored messages, which can also be an old version or the deletion of a key. */
  async #erase(topic: string, place: number): Promise<void> {
    const { operator } = this.#cluster;
    const { messages } = await operator.messages(topic, { last: 4 });
    const message = messages[Math.floor(place * messages.length)];
    if (message !== undefined) await operator.erase(message.id);
  }

  /** Brings a key back. A follower of the state has not kept the message that ended it. */
  async #endAndErase(topic: string, card: string): Promise<void> {
    const { operator } = this.#cluster;
    const key = `${card}${this.steps.length}`;
    await operator.publish(topic, 'comes back', { key });
    const { id } = await operator.publish(topic, '', { key });
    await delay(this.#random.below(60));
    await operator.erase(id);
  }

  async #cut(): Promise<void> {
    this.#relay.targetPort = await lastingPort();
    this.#relay.cut();
  }

  async #reconnect(): Promise<void> {
    this.#relay.targetPort = this.#gatewayPort;
    this.#client.reconnect();
  }

  #togglePermission(): Promise<void> {
    this.#mayRead = !this.#mayRead;
    return this.#client.renewToken();
  }

  async #compare(pages: readonly Page[], client: Grapevine): Promise<void> {
    const { operator } = this.#cluster;
    for (const topic of Object.values(this.#topics)) {
      await until('retention has caught up', async () => {
        const { messages } = await operator.messages(topic, { last: 100 });
        return messages.reduce((sum, { body }) => sum + String(body).length + 60, 0) <= smallBytes;
      });
    }
    // The new page can differ because it is still counting. So each attempt waits longer, which a busy machine needs.
    let waitMs = 1_000;
    await until(
      'the pages are equal',
      async () => {
        using fresh = mount({ client }, () => usePage(this.#topics));
        await until('the new page has loaded', () => hasAll(fresh));
        waitMs *= 2;
        const areEqual = () =>
          pages.every((page) => hasAll(page) && !(assert.deepEqual(shownBy(page), shownBy(fresh)) as unknown));
        return await until('this new page is equal', areEqual, waitMs).catch((error: Error) => {
          throw error.cause ?? error;
        });
      },
      90_000,
    );
  }

  #token(user: string, mayRead: boolean): Promise<string> {
    const scope = `messages:read:${mayRead ? 'small' : 'other'}/* messages:post messages:share:${this.#topics.board}`;
    return this.#cluster.token(`${user}-${this.#seed}`, scope);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }
}

/** Whether a page has read everything. If not, it asks for older messages. */
function hasAll({ now: { list, newest, board } }: Page): boolean {
  list.loadOlder();
  return !list.isLoading && !list.hasOlder && newest.state !== undefined && board.state !== undefined;
}

function shownBy({ now }: Page): object {
  const { list, newest, unread, board } = now;
  const textOf = (body: unknown): string => String(body).slice(0, 20);
  const entries = ({ state = new Map() }: typeof board) =>
    Array.from(state, ([key, { id, body, isWaiting }]) => `${key} ${id} ${textOf(body)} ${isWaiting}`).sort();
  return {
    list: list.messages.map(({ id, body, writtenAt, isEdited }) => `${id} ${textOf(body)} ${+writtenAt} ${isEdited}`),
    waiting: list.waiting.filter(({ error }) => error === undefined),
    newest: entries(newest),
    board: entries(board),
    unread: unread.count,
    errors: Object.values(now).map(({ error }) => error),
  };
}
