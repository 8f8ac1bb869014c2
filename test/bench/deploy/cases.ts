/** The deploys. Callers send POSTs without an idempotency key, so no retry hides a failure. */
import { setTimeout as delay } from 'node:timers/promises';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { failure } from '../bad-instance/cases.ts';
import type { Figure } from '../harness.ts';
import { bearerTokens } from '../proxies/bearers.ts';
import { dnsName, type Instance, list, type Site, usual } from './site.ts';

interface Result {
  readonly status: number;
  readonly address: string;
}

const tokens = bearerTokens(40);

/** The users of one case. Each keeps its cookie. */
export class Users {
  readonly #url: string;
  readonly #cookies: (string | undefined)[] = [];

  constructor(url: string) {
    this.#url = url;
  }

  async call(user: number, page = 'home'): Promise<Result> {
    const headers = { authorization: `Bearer ${tokens[user]}`, cookie: this.#cookies[user] ?? '' };
    try {
      const signal = AbortSignal.timeout(10_000);
      const response = await fetch(`${this.#url}/${page}`, { method: 'POST', headers, body: '{}', signal });
      this.#cookies[user] = response.headers.get('set-cookie')?.split(';')[0] ?? this.#cookies[user];
      return { status: response.status, address: await response.text() };
    } catch {
      return { status: 0, address: '' };
    }
  }

  async send(seconds: number, perSecond: number): Promise<Result[]> {
    const calls: Promise<Result>[] = [];
    for (const startMs = performance.now(); calls.length < seconds * perSecond;) {
      calls.push(this.call(calls.length % tokens.length));
      await delay(Math.max(0, startMs + (1_000 * calls.length) / perSecond - performance.now()));
    }
    return Promise.all(calls);
  }
}

interface Case {
  /** Of its route and its upstream. */
  readonly name: string;
  readonly figures: readonly Figure[];
  run(site: Site, users: Users): Promise<number[]>;
}

const atMost = (what: string, unit: string, must: number): Figure => ({
  what,
  unit,
  better: 'lower',
  targets: [{ must }],
});
const atLeast = (what: string, unit: string, must: number): Figure => ({
  ...atMost(what, unit, must),
  better: 'higher',
});
const failed = (results: readonly Result[]): number => results.filter(({ status }) => status !== 200).length;
const percentAt = ({ address }: Instance, results: readonly Result[]): number =>
  (100 * results.filter((result) => result.address === address).length) / results.length;

function failAtRandom(instance: Instance, share: number): void {
  const random = new SeededRandom(instance.port);
  instance.reply = () => (random.float() < share ? failure : usual);
}

export const cases: readonly Case[] = [
  {
    name: 'rolling',
    figures: [atMost('three instances that listen 4 s before they are ready: failed calls', 'of 480', 0)],
    async run({ folder, rolling }, users) {
      const results = users.send(40, 12);
      const listed = new Set(rolling.map(([old]) => old));
      for (const [old, next] of rolling) {
        await delay(2_000);
        Object.assign(next, { passesChecks: false, reply: () => ({ status: 503, afterMs: 0 }) });
        await next.start();
        list(folder, 'rolling', listed.add(next));
        await delay(4_000);
        Object.assign(next, { passesChecks: true, reply: () => usual });
        await delay(2_000);
        listed.delete(old);
        list(folder, 'rolling', listed);
        old.passesChecks = false;
        await delay(4_000);
        old.stop();
      }
      return [failed(await results)];
    },
  },
  {
    name: 'moving',
    figures: [atMost('the address changes in DNS, and the old one stops 5 s later: failed calls', 'of 240', 0)],
    async run({ dns, pairs: { moving } }, users) {
      const results = users.send(20, 12);
      await delay(3_000);
      dns.zone = new Map([[dnsName, [moving[1].host]]]);
      await delay(5_000);
      moving[0].stop();
      return [failed(await results)];
    },
  },
  {
    name: 'canary',
    figures: [
      atMost('calls at a canary with 2 % of the weight, with 5 % errors everywhere', '%', 4),
      { ...atLeast('calls at the same canary, which must not starve', '%', 1), isDetail: true },
    ],
    async run({ pairs: { canary } }, users) {
      for (const instance of canary) failAtRandom(instance, 0.05);
      const share = percentAt(canary[1], await users.send(90, 20));
      return [share, share];
    },
  },
  {
    name: 'failing',
    figures: [atMost('that canary fails half of its calls: its calls until a pause of 8 s', 'calls', 30)],
    async run({ pairs: { failing } }, users) {
      failAtRandom(failing[0], 0.05);
      failAtRandom(failing[1], 0.5);
      await users.send(90, 40);
      const times = failing[1].callsAtMs;
      return [1 + times.findIndex((atMs, index) => (times[index + 1] ?? Infinity) - atMs > 8_000)];
    },
  },
  {
    name: 'cold',
    figures: [atLeast('a new instance needs 2.5 s for 20 calls: its calls after 70 to 90 s', '% of an even share', 75)],
    async run({ folder, pairs: { cold } }, users) {
      await users.send(3, 6);
      cold[1].reply = (count) => (count <= 20 ? { status: 200, afterMs: 2_500 } : usual);
      await cold[1].start();
      list(folder, 'cold', cold);
      return [2 * percentAt(cold[1], (await users.send(90, 6)).slice(-20 * 6))];
    },
  },
  {
    name: 'sticky',
    figures: [atMost('five sticky users open a page that is slow everywhere: users who are moved', 'of 40', 0)],
    async run({ pairs: { sticky } }, users) {
      for (const one of sticky) one.reply = (_, url) => (url.endsWith('report') ? { ...usual, afterMs: 3_000 } : usual);
      const homes = (await users.send(8, 10)).slice(-tokens.length).map(({ address }) => address);
      const neighbours = [...homes.keys()].filter((user) => homes[user] === homes[0]);
      const stranger = homes.findIndex((home) => home !== homes[0]);
      for (const user of neighbours.slice(0, 5)) {
        await users.call(user, 'report');
        await users.call(stranger);
      }
      return [(await users.send(4, 10)).filter(({ address }, user) => address !== homes[user]).length];
    },
  },
];
