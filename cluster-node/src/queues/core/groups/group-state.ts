import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import { PositionMap } from '../collections/position-map.ts';
import { PositionSet } from '../collections/position-set.ts';
import {
  compareTokens,
  type Delivered,
  type Failure,
  type GroupRecord,
  type GroupRules,
  type Hold,
  type LogRanges,
  noReplay,
  type Token,
} from '../records/records.ts';
import { Replays } from './replays.ts';

const usualAttempts = 5;
/**
 * While `#failures` and `#holds` together have fewer items than this, the items of settled messages are not removed.
 */
const smallMap = 64;
/** The highest position that a record can name. */
const endOfLog = 2 ** 48 - 1;
/**
 * A token counter that no request ever gets. Restating a group writes a definition even if the group was never defined.
 * That definition gets this counter, so that the group can still be recognised as never defined.
 */
const undefinedCounter = 0;

/** What a record says about a message. */
interface Known<Item extends LogPosition> {
  readonly item: Item;
  /** The last replay that the writer of the record knew. */
  readonly replay: Token;
}

/**
 * What the records say about a group. Every node keeps this state, because any node may become the owner, and retention
 * depends on the state. Each part only moves in one direction, so the order of the records does not matter, and a
 * record can be applied twice.
 */
export class GroupState {
  readonly group: string;
  /** The rules of a group that is not defined: it reads the topic with its own name. */
  readonly usualRules: GroupRules;
  #defined: { readonly token: Token; readonly rules: GroupRules } | undefined;
  readonly #settled = new PositionSet();
  /** The jobs that `finish` records name. A replay removes nothing from this set. */
  readonly #finished = new PositionSet();
  readonly #failures = new PositionMap<Known<Failure>>();
  readonly #holds = new PositionMap<Known<Hold>>();
  /**
   * For each message, the call that asked for its last delivery. That matters only for seconds, so checkpoints leave
   * the calls out.
   */
  readonly #calls = new PositionMap<Known<Delivered & { readonly call: string }>>();
  readonly #replays = new Replays();
  readonly #replaced = new Map<string, number>();
  #pruneAt = smallMap;
  /** Records that were applied. */
  #records = 0;
  /** The value of `#records` at the last checkpoint. */
  #summarized = 0;

  constructor(group: string) {
    this.group = group;
    this.usualRules = {
      topics: [group],
      isOrdered: false,
      maxAttempts: usualAttempts,
      maxInFlight: limits.inFlight,
      isPaused: false,
    };
  }

  get rules(): GroupRules {
    return this.#defined?.rules ?? this.usualRules;
  }

  /** Whether the group was removed, and not defined since. */
  get isRemoved(): boolean {
    return this.rules.topics.length === 0;
  }

  /** Whether the log says nothing about the group. */
  get isEmpty(): boolean {
    return this.#records === 0;
  }

  /** Whether a definition would start the group. */
  get isNew(): boolean {
    return this.isEmpty || this.isRemoved || (this.#defined?.token.counter === undefinedCounter && !this.hasProgress);
  }

  /**
   * Whether the records name settled, failed or leased messages of the group. Such records are only valid for the
   * group's present topics and order.
   */
  get hasProgress(): boolean {
    const counts = ({ item }: Known<LogPosition>): boolean =>
      this.failure(item) !== undefined || (this.hold(item)?.leaseMs ?? 0) > 0;
    return this.#settledWithout([]).length > 0 || [...this.#failures.values(), ...this.#holds.values()].some(counts);
  }

  /** Records since the last checkpoint. */
  get newRecords(): number {
    return this.#records - this.#summarized;
  }

  /** The most failures and leases that `summary` repeats. */
  get summarySize(): number {
    return this.#failures.size + this.#holds.size;
  }

  /** The last replay; `noReplay` if there was none. */
  get replay(): Token {
    return this.#replays.last;
  }

  apply(record: GroupRecord): void {
    // A `finish` only accompanies a settlement, and the two count as one record.
    if (record.kind !== 'finish') this.#records++;
    switch (record.kind) {
      case 'define':
        if (this.#defined === undefined || compareTokens(record.token, this.#defined.token) > 0) this.#defined = record;
        break;
      case 'settle':
        this.#settled.add(record.settled);
        this.#replays.settle(record.replay, record.settled);
        break;
      case 'finish':
        this.#finished.add(record.finished);
        break;
      case 'retry':
        for (const item of record.failures)
          this.#note(this.#failures, { item, replay: record.replay }, compareFailures);
        break;
      case 'hold':
        for (const item of record.holds) this.#note(this.#holds, { item, replay: record.replay }, compareHolds);
        break;
      case 'call':
        for (const delivery of record.deliveries) {
          const known = { item: { ...delivery, call: record.call }, replay: noReplay };
          this.#note(this.#calls, known, (a, b) => compareTokens(a.item.token, b.item.token));
        }
        break;
      case 'replay':
        this.#replays.add(record.token, record.positions);
        break;
      case 'checkpoint':
        this.#summarized = this.#records;
        for (const [origin, size] of record.replaces) {
          this.#replaced.set(origin, Math.max(size, this.#replaced.get(origin) ?? 0));
        }
    }
  }

  isSettled(position: LogPosition): boolean {
    return this.#settled.has(position) && !this.#replays.isUnsettled(position);
  }

  /**
   * Whether the message was settled as a job. False if a settlement has only covered the message's position, or if a
   * node of release 0.7.0 has settled it.
   */
  hasFinished(position: LogPosition): boolean {
    return this.#finished.has(position) && this.isSettled(position);
  }

  /** Whether a record shows that an unsettled message was delivered, now or before a replay. */
  hasBegun(position: LogPosition): boolean {
    return this.#finished.has(position) || this.#failures.has(position) || this.#holds.has(position);
  }

  /** Returns the first entry of a log, at or after a position, that is not settled. */
  settledUntil(position: LogPosition): number {
    if (!this.isSettled(position)) return position.seq;
    return Math.min(this.#settled.endAt(position), this.#replays.unsettled().firstAt(position));
  }

  /** For each log, a length of a prefix in which everything is settled. */
  floor(): Vector {
    const floor = new Map(this.#settled.floor());
    const again = this.#replays.unsettled();
    for (const [origin, size] of floor) floor.set(origin, Math.min(size, again.firstAt({ origin, seq: 0 })));
    return floor;
  }

  /** The last failed attempt. Attempts from before a replay do not count. */
  failure(position: LogPosition): Failure | undefined {
    const known = this.#failures.get(position);
    const isOutdated = known !== undefined && this.#replays.includesAfter(position, known.replay);
    return isOutdated ? undefined : known?.item;
  }

  /** Messages that failed and are not settled. */
  get retrying(): number {
    return [...this.#failures.values()].filter(
      ({ item }) => !this.isSettled(item) && (this.failure(item)?.attempts ?? 0) > 0,
    ).length;
  }

  /** The lease that an owner wrote down, unless that attempt has ended since. */
  hold(position: LogPosition): Hold | undefined {
    const known = this.#holds.get(position);
    if (known === undefined || (this.#settled.has(position) && this.#replays.includesAfter(position, known.replay)))
      return undefined;
    const failed = this.#failures.get(position);
    const hasEnded =
      failed !== undefined && (compareRuns(known, failed) || known.item.attempt - failed.item.attempts) <= 0;
    return hasEnded ? undefined : known.item;
  }

  /** The leases that were written down and have not ended. */
  holds(): Hold[] {
    const holds = Array.from(this.#holds.values(), ({ item }) => item);
    return holds.filter((hold) => hold.leaseMs > 0 && !this.isSettled(hold) && this.hold(hold) !== undefined);
  }

  /** The call that asked for a delivery, if it was written down. */
  callOf(delivery: Delivered): string | undefined {
    const known = this.#calls.get(delivery)?.item;
    return known !== undefined && compareTokens(known.token, delivery.token) === 0 ? known.call : undefined;
  }

  /** Whether the message was replayed after a delivery. */
  isReplayedAfter(position: LogPosition, delivery: Token): boolean {
    return this.#replays.includesAfter(position, delivery);
  }

  /**
   * Returns the record that ends all leases that were written down, for the replay with which a removed group starts
   * again.
   */
  holdsEnded(replay: Token): GroupRecord {
    const ended = { token: replay, runMs: 0, attempt: 1, heldMs: 0, leaseMs: 0 };
    const holds = Array.from(this.#holds.values(), ({ item }) => ({ ...item, ...ended }));
    return { kind: 'hold', group: this.group, replay, holds };
  }

  /** Whether a later checkpoint says everything that a record at this position says. */
  isReplaced({ origin, seq }: LogPosition): boolean {
    return seq < (this.#replaced.get(origin) ?? 0);
  }

  /** Returns records that say the same as all records that were applied. */
  summary(): readonly GroupRecord[] {
    this.#prune();
    const { group } = this;
    const records: readonly GroupRecord[] = [
      ...(this.#defined === undefined ? [] : [{ kind: 'define', group, ...this.#defined } as const]),
      { kind: 'finish', group, finished: this.#finished.ranges() },
      { kind: 'settle', group, replay: noReplay, settled: this.#settled.ranges() },
      ...this.#replays.all().flatMap(({ token, positions, settled }): GroupRecord[] => [
        { kind: 'settle', group, replay: token, settled: settled.ranges() },
        { kind: 'replay', group, token, positions: positions.ranges() },
      ]),
      ...byReplay(this.#failures).map(([replay, failures]) => ({ kind: 'retry', group, replay, failures }) as const),
      ...byReplay(this.#holds).map(([replay, holds]) => ({ kind: 'hold', group, replay, holds }) as const),
    ];
    return records.filter((record) => !isVoid(record));
  }

  /**
   * Returns the records that make the messages in `positions` unsettled again, to be written in this order. The replay
   * also includes all other settled messages, and the first record settles those other messages again at once. Earlier
   * replays then have to be remembered only for their messages that are still unsettled.
   */
  replayRecords(token: Token, positions: readonly LogRanges[]): GroupRecord[] {
    const { group } = this;
    const settled = this.#settledWithout(positions);
    return [
      { kind: 'settle', group, replay: token, settled },
      { kind: 'replay', group, token, positions: new PositionSet([...positions, ...settled]).ranges() },
    ];
  }

  /**
   * Returns records that keep the group as it is, whatever records with earlier tokens arrive later. They replay the
   * whole logs of `origins`, and under that replay repeat the current settlements, failures, leases and rules. They
   * have to be written in this order.
   */
  restatement(token: Token, origins: Iterable<string>): GroupRecord[] {
    const { group, rules } = this;
    const failures = Array.from(this.#failures.values(), ({ item }) => item).filter(
      (failure) => !this.isSettled(failure) && this.failure(failure) !== undefined,
    );
    const isDefined = (this.#defined?.token.counter ?? undefinedCounter) !== undefinedCounter;
    return [
      { kind: 'settle', group, replay: token, settled: this.#settledWithout([]) },
      { kind: 'retry', group, replay: token, failures },
      { kind: 'hold', group, replay: token, holds: this.holds() },
      {
        kind: 'replay',
        group,
        token,
        positions: Array.from(origins, (origin) => ({ origin, ranges: [[0, endOfLog]] })),
      },
      { kind: 'define', group, token: isDefined ? token : { ...token, counter: undefinedCounter }, rules },
    ];
  }

  #settledWithout(positions: readonly LogRanges[]): LogRanges[] {
    return this.#settled.without(new PositionSet([...positions, ...this.#replays.unsettled().ranges()]));
  }

  #note<Item extends LogPosition>(
    all: PositionMap<Known<Item>>,
    one: Known<Item>,
    compare: (a: Known<Item>, b: Known<Item>) => number,
  ): void {
    const known = all.get(one.item);
    if (known === undefined || compare(one, known) > 0) all.set(one.item, one);
    this.#pruneIfLarge();
  }

  /** Settled messages are removed when the maps have doubled, which keeps the amortized cost per message constant. */
  #pruneIfLarge(): void {
    if (this.#failures.size + this.#holds.size < this.#pruneAt) return;
    this.#prune();
    this.#pruneAt = smallMap + 2 * (this.#failures.size + this.#holds.size);
  }

  #prune(): void {
    for (const all of [this.#failures, this.#holds, this.#calls]) {
      for (const { item } of [...all.values()]) if (this.isSettled(item)) all.delete(item);
    }
  }
}

function byReplay<Item extends LogPosition>(all: PositionMap<Known<Item>>): (readonly [Token, readonly Item[]])[] {
  const groups = Map.groupBy(all.values(), ({ replay: { epoch, counter } }) => `${epoch}.${counter}`);
  return [...groups.values()].flatMap((known) => {
    const [first] = known;
    return first === undefined ? [] : [[first.replay, known.map(({ item }) => item)] as const];
  });
}

/** Whether a record says nothing, for example because there was no replay. */
function isVoid(record: GroupRecord): boolean {
  return (
    (record.kind === 'settle' && record.settled.length === 0) ||
    (record.kind === 'finish' && record.finished.length === 0) ||
    (record.kind === 'replay' && record.positions.length === 0)
  );
}

function compareRuns(a: Known<Failure | Hold>, b: Known<Failure | Hold>): number {
  return compareTokens(a.replay, b.replay) || a.item.runMs - b.item.runMs;
}

/**
 * Two owners in succession can record the same attempt. It does not matter which record wins, as long as all nodes
 * choose the same record.
 */
function compareFailures(a: Known<Failure>, b: Known<Failure>): number {
  const order = compareRuns(a, b) || a.item.attempts - b.item.attempts;
  return order || a.item.retryAtMs - b.item.retryAtMs || (a.item.reason > b.item.reason ? 1 : -1);
}

function compareHolds(a: Known<Hold>, b: Known<Hold>): number {
  const order = compareRuns(a, b) || a.item.attempt - b.item.attempt;
  return order || compareTokens(a.item.token, b.item.token) || endOf(a.item) - endOf(b.item);
}

function endOf({ heldMs, leaseMs }: Hold): number {
  return heldMs + leaseMs;
}
