import { topicPathSegment } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { Pool } from 'undici';
import { z } from 'zod';
import { type Check, notChecked, nothingToCheck } from '../checks/check.ts';
import { waitUntil } from '../checks/wait-until.ts';
import { type Exchange, errorIn } from '../generator/exchange.ts';
import { poolOptions, send } from '../generator/send.ts';
import type { Activity, ActivityContext, ActivityKind } from './activity.ts';
import { sendFirst } from './first-requests.ts';
import { mobileRead } from './requests.ts';

/**
 * Few enough that requests compete for the counters. Each counter has a separate topic, so that different nodes own the
 * counters.
 */
const counterCount = 5;
/**
 * An attempt has no verdict while it is unknown whether it was stored or had a conflict. After this many milliseconds,
 * such an attempt is sent again, instead of a new attempt.
 */
const retryMs = 1_000;
/** Time after the load for the last verdicts, in milliseconds: enough for a new owner to take over. */
const settleMs = 60_000;

const storedSchema = z.object({ id: z.string(), token: z.string() });
const pageSchema = z.object({ items: z.array(z.object({ id: z.string(), body: z.string() })) });

interface Counter {
  readonly topic: string;
  /** One principal increases the counter, because each end user has separate keys. */
  readonly token: string;
  /** The highest value that is known to be stored, with its message. */
  known: { readonly value: number; readonly id: string | null; readonly token?: string };
  successes: number;
  /** Whether every attempt from `known` has failed. The id of a message can change when a new owner takes over. */
  needsRead?: boolean;
}

/** One try to increase a counter from the value that was known then. */
interface Attempt {
  readonly counter: Counter;
  readonly from: Counter['known'];
  readonly idempotencyKey: string;
}

/** Many clients increase a few counters with conditional publishes. A conflict is a correct response. */
export const counters: ActivityKind = {
  kinds: ['increase'],
  async start(context) {
    const activity = new Counters(context);
    await activity.begin();
    return activity;
  },
};

class Counters implements Activity {
  readonly #context: ActivityContext;
  readonly #counters: readonly Counter[];
  /** The attempts without a verdict, with the times at which they were last sent, oldest first. */
  readonly #open = new Map<Attempt, number>();
  #conflicts = 0;

  constructor(context: ActivityContext) {
    this.#context = context;
    this.#counters = Array.from({ length: counterCount }, (_, i) => ({
      topic: `${context.traffic.prefix}/counters/${i}`,
      token: context.tokenOf('mobile', i % context.users),
      known: { value: 0, id: null },
      successes: 0,
    }));
  }

  readonly requests = { increase: () => this.#next() };

  begin(): Promise<void> {
    const first = this.#counters.map((counter) => [counter.topic, this.#exchangeOf(this.#attempt(counter))] as const);
    return sendFirst(this.#context.target.url, new Map(first));
  }

  async check(deadlineMs = settleMs): Promise<Check[]> {
    const name = 'every counter equals its successful increases';
    const pool = new Pool(this.#context.target.url, poolOptions(counterCount));
    // Behind a hanging target, requests would time out one after another. The last round gets the same time again.
    const timer = setTimeout(() => void pool.destroy(new Error('Timed out waiting for verdicts.')), 2 * deadlineMs);
    const values = new Map<Counter, number>();
    let obstacle = '';
    const tryAll = async (exchanges: readonly Exchange[]): Promise<boolean> => {
      const failed = (await Promise.all(exchanges.map((one) => send(pool, one)))).find(({ failure }) => failure);
      obstacle = `${failed?.failure}: ${failed?.detail ?? 'no response'}`;
      return failed === undefined;
    };
    const isRead = await waitUntil(
      async () =>
        (await tryAll([...this.#open.keys()].map((attempt) => this.#exchangeOf(attempt)))) &&
        (await tryAll(this.#counters.map((counter) => readOf(counter, (value) => values.set(counter, value))))),
      deadlineMs,
    );
    clearTimeout(timer);
    await pool.destroy();
    if (!isRead)
      return [notChecked(name, `${this.#open.size} increases have no verdict, or a read failed: ${obstacle}`)];
    const pairs = this.#counters.map((counter) => `${values.get(counter)} of ${counter.successes}`);
    const passed = this.#counters.every((counter) => values.get(counter) === counter.successes);
    // Each counter gets its first increase before the load.
    if (passed && this.#counters.every(({ successes }) => successes === 1)) {
      return [nothingToCheck(name, 'no increase of the load succeeded')];
    }
    return [{ name, passed, found: `${pairs.join(', ')}; ${this.#conflicts} conflicts` }];
  }

  async [Symbol.asyncDispose](): Promise<void> {}

  #next(): Exchange {
    const [oldest] = this.#open;
    if (oldest !== undefined && performance.now() - oldest[1] > retryMs) return this.#exchangeOf(oldest[0]);
    const counter = this.#counters[this.#context.random.below(counterCount)];
    if (counter === undefined) throw new RangeError('Expected a counter for every number.');
    if (counter.needsRead !== true) return this.#exchangeOf(this.#attempt(counter));
    counter.needsRead = false;
    return readOf(counter, (value, id) => {
      if (value === counter.known.value) counter.known = { ...counter.known, id };
    });
  }

  #attempt(counter: Counter): Attempt {
    return { counter, from: counter.known, idempotencyKey: this.#context.traffic.message(0).idempotencyKey };
  }

  #exchangeOf(attempt: Attempt): Exchange {
    const { counter, from, idempotencyKey } = attempt;
    const value = from.value + 1;
    this.#open.delete(attempt);
    this.#open.set(attempt, performance.now());
    return {
      name: 'increase',
      method: 'POST',
      path: `/mobile/v1/topics/${topicPathSegment(counter.topic)}/state`,
      headers: { authorization: `Bearer ${counter.token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ key: 'total', body: String(value), newest: from.id, idempotencyKey }),
      judge: (status, response) => {
        const code = status === 201 ? undefined : errorIn(status, response).code;
        if (code !== undefined && code !== 'KEY_CHANGED') return code;
        const stored = code === undefined ? storedSchema.parse(JSON.parse(response)) : undefined;
        // A retry can overlap the first request.
        if (!this.#open.delete(attempt)) return undefined;
        if (stored === undefined) this.#conflicts++;
        else counter.successes++;
        if (stored !== undefined && value > counter.known.value) counter.known = { value, ...stored };
        counter.needsRead ||= from === counter.known && !this.#open.keys().some((other) => other.from === from);
        return undefined;
      },
    };
  }
}

function readOf({ topic, token, known }: Counter, onValue: (value: number, id: string | null) => void): Exchange {
  const read = mobileRead('increase', token, `/topics/${topicPathSegment(topic)}/state`, (page) => {
    const newest = pageSchema.parse(page).items.at(-1);
    onValue(Number(newest?.body ?? 0), newest?.id ?? null);
  });
  return { ...read, headers: { ...read.headers, ...(known.token && { 'grapevine-consistency': known.token }) } };
}
