import assert from 'node:assert/strict';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { until } from '../../fixtures/until.ts';
import { bodyOf, pageSize, publishBatch } from '../pages/history.ts';
import { endUserToken } from '../proxies/bearers.ts';
import type { Stack } from '../publish-path/stack.ts';
import { LibraryClient, PhoneClient } from './chat-clients.ts';

export const ways = ['library', 'REST'] as const;
export type Way = (typeof ways)[number];

export const users = 1_000;
const rooms = 200;
const roomsPerUser = 5;
const publishShare = 0.1;
/** Rooms whose first messages lie together in the log. */
const roomsPerBatch = 20;
/** Requests that are under way at the same time. */
const concurrency = 8;

interface ChatUser {
  readonly rooms: readonly string[];
  /** The one of them that the user subscribes to. */
  readonly openRoom: string;
  readonly library: LibraryClient;
  readonly REST: PhoneClient;
}

/**
 * A model of a chat: users read the newest page of one of their rooms, or publish there, and each subscribes to one
 * room. Every stack gets the same.
 */
export class ChatTraffic implements Disposable {
  readonly #stack: Stack;
  readonly #random = new SeededRandom(1);
  readonly #users: readonly ChatUser[];
  /** By room. */
  readonly #subscribers: ReadonlyMap<string, readonly ChatUser[]>;
  /** Deliveries to subscribers that are still to come. */
  #undelivered = 0;

  constructor(stack: Stack) {
    this.#stack = stack;
    const url = `http://127.0.0.1:${stack.port}`;
    // The square makes some rooms popular.
    const anyRoom = (): string => `chat/${Math.floor(this.#random.float() ** 2 * rooms)}`;
    this.#users = Array.from({ length: users }, (_, user) => {
      const openRoom = anyRoom();
      const own = [openRoom, ...Array.from({ length: roomsPerUser - 1 }, anyRoom)];
      const token = endUserToken(user, own, stack.tokenKey);
      return { rooms: own, openRoom, library: new LibraryClient(url, token), REST: new PhoneClient(url, token) };
    });
    this.#subscribers = Map.groupBy(this.#users, ({ openRoom }) => openRoom);
  }

  /** Gives every room a full page, and subscribes. */
  async start(): Promise<void> {
    for (let number = 0; number < (pageSize * rooms) / roomsPerBatch; number++) {
      const topics = Array.from({ length: roomsPerBatch }, (_, i) => `chat/${(number * roomsPerBatch + i) % rooms}`);
      await publishBatch(this.#stack, topics, number);
    }
    await concurrently(this.#users, ({ library, openRoom }) => library.subscribe(openRoom, () => this.#undelivered--));
  }

  /** Sends `count` requests, and waits until the subscribers have all messages. Returns the number of reads. */
  async send(way: Way, count: number): Promise<number> {
    const requests = Array.from({ length: count }, (_, number) => {
      const user = this.#pick(this.#users);
      const body = this.#random.float() < publishShare ? bodyOf(number) : undefined;
      return { client: user[way], room: this.#pick(user.rooms), body };
    });
    await concurrently(requests, async ({ client, room, body }) => {
      if (body === undefined) return assert.equal(await client.read(room), pageSize);
      this.#undelivered += this.#subscribers.get(room)?.length ?? 0;
      await client.publish(room, body);
    });
    await until(`${this.#stack.name} delivers all messages`, () => this.#undelivered <= 0);
    assert.equal(this.#undelivered, 0, `${this.#stack.name} delivers no message twice`);
    return requests.filter(({ body }) => body === undefined).length;
  }

  [Symbol.dispose](): void {
    for (const { library } of this.#users) library[Symbol.dispose]();
  }

  #pick<Item>(items: readonly Item[]): Item {
    const item = items[this.#random.below(items.length)];
    assert.ok(item !== undefined);
    return item;
  }
}

async function concurrently<Item>(items: readonly Item[], run: (item: Item) => Promise<void>): Promise<void> {
  const left = items.values();
  const work = async (): Promise<void> => {
    for (const item of left) await run(item);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}
