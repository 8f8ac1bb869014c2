import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';
import type { Task } from '../../background/scheduler.ts';
import type { LogPosition } from '../../log/log-position.ts';
import { maxSegmentRecords } from '../../log/segment.ts';
import type { CorruptedPosition, DataCorruption } from '../../store/corruption.ts';
import { readHeads } from '../../store/head-record.ts';
import { indexNumbers } from '../../store/indexes/indexes.ts';
import { isManifestReadable } from '../../store/indexes/repair-manifest.ts';
import { seqOfKey, seqsDownFrom } from '../../store/keys.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { ParityCheck } from '../../store/parity/parity-database.ts';
import { isQuarantined } from '../../store/quarantine.ts';
import { isMisplaced, type LogChecks } from '../../store/stored-log.ts';
import { scrubIndexes } from './index-scrub.ts';
import { type Finding, OriginScrub } from './origin-scrub.ts';
import { scrubParity } from './parity-scrub.ts';
import type { Repairer } from './repairer.ts';
import { readScrubPosition, writeScrubPosition } from './scrub-position.ts';
import { scrubStates } from './state-scrub.ts';
import { scrubTopics } from './topic-scrub.ts';

export interface ScrubOptions {
  /** Most bytes of segments that are read and hashed per second. */
  readonly bytesPerSecond: number;
  /** Milliseconds over which a pass is spread, if `bytesPerSecond` would end it sooner. */
  readonly passMs: number;
  /** Milliseconds between the end of one pass over all logs and the beginning of the next. */
  readonly pauseMs: number;
}

export interface ScrubberParts {
  readonly store: LogStore;
  readonly parity: ParityCheck;
  readonly checks: LogChecks;
  readonly repairer: Repairer;
  readonly options: ScrubOptions;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the number of commits so far. While clients and peers cause many, the scrub slows down. */
  readonly commits: () => number;
}

/**
 * The minimum that a segment is charged against the rate, in bytes: even a short segment needs its signature checked.
 */
const minCost = 16 * 1024;
/** Looking up an entry in the views counts against the rate like reading this many bytes. */
const lookUpCost = 4_096;
/** Counting one message of a topic counts against the rate like reading this many bytes. */
const countCost = 64;
/**
 * In each pass, the entries of one in this many segments are looked up in the indexes, a different segment each time,
 * because a lookup takes many times as long as hashing. After corruption of an index, all entries are looked up.
 */
const lookUpShare = 16;
/** Bytes in one page of an index. */
const pageCost = 4_096;
/**
 * Shorter pauses, in milliseconds, are combined into one pause, because checks in a row profit from the processor's
 * caches.
 */
const minPauseMs = 500;
const maxSlowdown = 4;
/** Commits per second above which the scrub slows down. */
const busyRate = 20;
/** Commits per second from which the scrub runs at its slowest. */
const saturatedRate = 500;
/** Time between two saves of the position of a pass, in milliseconds. */
const savePositionMs = 60_000;
/** The most reported positions that wait for a check. The next pass would find any additional corruption. */
const maxSuspects = 64;
/** Minimum time between two full checks of a log that readers report, in milliseconds. */
const minExamineIntervalMs = 60_000;
/** Time between attempts to repair what no peer could return, in milliseconds. It doubles up to `max`. */
const retryMs = { first: 1_000, max: 60_000 } as const;

/**
 * Continuously checks all logs, quarantines corrupted segments, fetches them from peers, and corrects views that do not
 * match the logs. Other work can run after each segment, and pauses keep the scrub to its rate and spread a pass
 * over `passMs`. Corruption that readers report is checked first, without pauses.
 */
export class Scrubber implements Task {
  readonly name = 'the scrub';
  readonly everyMs = retryMs.first;
  readonly firstMs = 0;
  readonly counts: Repairer['counts'];
  readonly #parts: ScrubberParts;
  #isStopped = false;
  readonly #suspects = new Map<string, CorruptedPosition>();
  /** When each log was last checked in full because of a report. */
  readonly #examinedAtMs = new Map<string, number>();
  /** How often each log was replaced by another branch. A check that began before a replacement is discarded. */
  readonly #replaced = new Map<string, number>();
  /** Segments checked in this pass; determines which segments are looked up in the indexes. */
  #segmentsChecked = 0;
  #looksUpAll = false;
  #hasUnreadableIndex = false;
  /** The pause that has added up since the last pause, and the number of checks that caused it. */
  #owed = { ms: 0, checks: 0 };
  /**
   * The schedule that spreads a pass over `passMs`. `dueMs` is the time at which the pass should have reached its
   * current position. The other fields are the entries and the time that are left after that position.
   */
  #schedule = { dueMs: 0, entriesLeft: 0, msLeft: 0 };
  /** When the position in this pass is saved next. */
  #saveAtMs = 0;
  /** When the last pause began, and the commits until then. */
  #paused: { readonly atMs: number; readonly commits: number };
  #wake = Promise.withResolvers<void>();
  #retryMs: number = retryMs.first;
  #retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ScrubberParts) {
    this.#parts = parts;
    this.counts = parts.repairer.counts;
    this.#paused = { atMs: parts.clock.monotonicMs(), commits: 0 };
    parts.store.onCorruption((corruption) => this.suspect(corruption));
  }

  /**
   * Runs passes until `stop` is aborted. The scrub is one long step of the scheduler, because it sets its own pace, and
   * handles reported corruption during its pauses.
   */
  async step(stop: AbortSignal): Promise<undefined> {
    const { parity, repairer } = this.#parts;
    repairer.count();
    parity.onCorruption((stripe) => repairer.countRepairedViews(1, { stripe }));
    stop.addEventListener('abort', () => {
      this.#isStopped = true;
      this.#wake.resolve();
    });
    await this.#run();
  }

  /** Reports corruption that a reader found. It is checked next, unless it is already known. */
  suspect({ message, position }: DataCorruption): void {
    if (position === undefined) this.#suspectIndexes();
    if (position === undefined || this.#suspects.size >= maxSuspects) return;
    if (position.seq !== undefined && isQuarantined(this.#parts.store.flushed, position.origin, position.seq)) return;
    const key = `${position.origin}/${position.seq ?? ''}`;
    if (this.#suspects.has(key)) return;
    this.#parts.logger.warn({ ...position, reason: message }, 'a read found corrupted data');
    this.#suspects.set(key, position);
    this.#wake.resolve();
  }

  /** Abandons the check of this log that is under way, because another branch replaces the log. */
  logReplaced(origin: string): void {
    this.#replaced.set(origin, (this.#replaced.get(origin) ?? 0) + 1);
  }

  /** Every search of an index fails without its list of runs, so that repair cannot wait for the next pass. */
  #suspectIndexes(): void {
    if (this.#hasUnreadableIndex) return;
    this.#hasUnreadableIndex = !indexNumbers.every((index) => isManifestReadable(this.#parts.store.flushed, index));
    if (this.#hasUnreadableIndex) this.#wake.resolve();
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      try {
        const { store, repairer } = this.#parts;
        await this.#runPaced(scrubParity(this.#parts.parity), pageCost);
        if ((await this.#runPaced(scrubIndexes(store, repairer), pageCost)) === true) this.#looksUpAll = true;
        // An index record that is found missing during a pass makes the next pass look up everything.
        const looksUpAll = this.#looksUpAll;
        this.#looksUpAll = false;
        await this.#scrubLogs(looksUpAll);
        await this.#runPaced(scrubTopics(store, repairer), countCost);
        await this.#runPaced(scrubStates(store, repairer), lookUpCost);
        this.counts.passes += 1;
        this.#segmentsChecked = 0;
        await this.#rest(this.#parts.options.pauseMs);
      } catch (error) {
        if (this.#isStopped) return;
        this.#parts.logger.error({ err: error }, 'the scrub failed and will retry');
        // This waits even if something is urgent, because the urgent work may be what has failed.
        await this.#sleep(retryMs.first);
      }
    }
  }

  /** Returns a function that is true until another branch replaces the log. */
  #branchCheck(origin: string): () => boolean {
    const before = this.#replaced.get(origin);
    return () => this.#replaced.get(origin) === before;
  }

  /**
   * Checks each log up to its present end, because logs can grow faster than the scrub. Resumes an interrupted pass.
   */
  async #scrubLogs(looksUpAll: boolean): Promise<void> {
    const { store, clock, options } = this.#parts;
    const resumed = readScrubPosition(store.flushed);
    this.#saveAtMs = clock.monotonicMs() + savePositionMs;
    const heads = readHeads(store.flushed).map(({ head }) => head);
    const entriesLeft = heads.reduce((sum, { size }) => sum + size, 0);
    this.#schedule = { dueMs: clock.monotonicMs(), entriesLeft, msLeft: options.passMs };
    for (const head of heads) {
      if (resumed !== undefined && head.origin < resumed.origin) continue;
      const from = head.origin === resumed?.origin ? this.#segmentStart(resumed) : 0;
      await this.#scrubLog(this.#scrubOf(head.origin, from), head.size, looksUpAll);
    }
    if (!this.#isStopped && readScrubPosition(store.flushed) !== undefined) await this.#savePosition(undefined);
  }

  async #scrubLog(scrub: OriginScrub, end: number, looksUpAll: boolean): Promise<void> {
    const { origin } = scrub;
    const isSameBranch = this.#branchCheck(origin);
    while (!this.#isStopped && scrub.next < end) {
      if (this.#parts.clock.monotonicMs() >= this.#saveAtMs) await this.#savePosition({ origin, seq: scrub.next });
      await this.#doUrgent();
      if (!isSameBranch()) return;
      const isDue = (this.#segmentsChecked++ + this.counts.passes) % lookUpShare === 0;
      const from = scrub.next;
      const bytes = await this.#checkNext(scrub, looksUpAll || isDue);
      if (bytes === undefined) return;
      this.#advanceSchedule(Math.min(scrub.next, end) - from);
      const hasPaused = await this.#throttle(bytes);
      // A corrupted index hides messages from readers, so the pass does not slow down to fill `passMs` then.
      const hurries = (): boolean => looksUpAll || this.#looksUpAll;
      if (hasPaused) await this.#rest(this.#schedule.dueMs - this.#parts.clock.monotonicMs(), hurries);
    }
  }

  /**
   * Gives a check of `entries` its share of the time that is left. A pruned range can replace millions of pruned
   * entries, and is charged as one full segment.
   */
  #advanceSchedule(entries: number): void {
    const { dueMs, entriesLeft, msLeft } = this.#schedule;
    const counted = Math.min(entries, maxSegmentRecords);
    const ms = (msLeft * counted) / Math.max(1, entriesLeft - entries + counted);
    this.#schedule = { dueMs: dueMs + ms, entriesLeft: entriesLeft - entries, msLeft: msLeft - ms };
  }

  async #savePosition(position: LogPosition | undefined): Promise<void> {
    const { store, clock, logger } = this.#parts;
    this.#saveAtMs = clock.monotonicMs() + savePositionMs;
    try {
      await store.maintain((batch) => writeScrubPosition(batch, position));
    } catch (error) {
      // A disk that takes no writes is reported elsewhere, and its data is still worth checking.
      logger.debug({ err: error }, 'the position of the scrub was not saved');
    }
  }

  /** The start of the last stored segment that begins at or before an entry. */
  #segmentStart({ origin, seq }: LogPosition): number {
    for (const record of this.#parts.store.flushed.range('segments', seqsDownFrom(origin, seq))) {
      if (!isMisplaced(record)) return seqOfKey(record[0]);
    }
    return 0;
  }

  /** Runs `steps` at the scrub's rate. Each step yields an amount of work; `cost` converts it to bytes. */
  async #runPaced<Result>(steps: AsyncGenerator<number, Result>, cost: number): Promise<Result | undefined> {
    for (let step = await steps.next(); ; step = await steps.next()) {
      if (step.done === true) return step.value;
      if (this.#isStopped) return undefined;
      await this.#throttle(step.value * cost);
      await this.#doUrgent();
    }
  }

  /** Waits for `ms` or until `endsEarly`, and handles urgent work meanwhile. */
  async #rest(ms: number, endsEarly = () => false): Promise<void> {
    const { clock } = this.#parts;
    const untilMs = clock.monotonicMs() + ms;
    for (let leftMs = ms; leftMs > 0 && !this.#isStopped && !endsEarly(); leftMs = untilMs - clock.monotonicMs()) {
      const retryInMs = this.counts.quarantined > 0 ? this.#retryAtMs - clock.monotonicMs() : leftMs;
      await this.#pause(Math.max(0, Math.min(leftMs, retryInMs)));
      await this.#doUrgent();
    }
  }

  async #doUrgent(): Promise<void> {
    if (this.#hasUnreadableIndex) {
      await this.#parts.repairer.repairManifests();
      this.#hasUnreadableIndex = false;
    }
    while (this.#suspects.size > 0 && !this.#isStopped) {
      const [[key, position] = []] = this.#suspects;
      if (key === undefined || position === undefined) break;
      await this.#examine(position);
      this.#suspects.delete(key);
    }
    if (this.counts.quarantined > 0 && this.#parts.clock.monotonicMs() >= this.#retryAtMs)
      await this.#repairQuarantined();
  }

  /** Checks the segment that contains a position. If that shows no corruption, checks the whole log. */
  async #examine({ origin, seq }: CorruptedPosition): Promise<void> {
    if (seq !== undefined) {
      const scrub = this.#scrubOf(origin, this.#segmentStart({ origin, seq }));
      const before = this.counts.found + this.counts.treeNodes;
      const isSameBranch = this.#branchCheck(origin);
      while (scrub.next <= seq && isSameBranch() && (await this.#checkNext(scrub, true)) !== undefined);
      if (this.counts.found + this.counts.treeNodes > before) return;
    }
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - (this.#examinedAtMs.get(origin) ?? Number.NEGATIVE_INFINITY) < minExamineIntervalMs) return;
    this.#examinedAtMs.set(origin, nowMs);
    const scrub = this.#scrubOf(origin, 0);
    const isSameBranch = this.#branchCheck(origin);
    while (isSameBranch() && !this.#isStopped && (await this.#checkNext(scrub, false)) !== undefined) await nextTurn();
  }

  #scrubOf(origin: string, from: number): OriginScrub {
    return new OriginScrub(this.#parts.store.flushed, origin, this.#parts.checks, from);
  }

  /**
   * Checks the next segment and applies the findings. Returns the number of bytes read, or undefined at the end of the
   * log.
   */
  async #checkNext(scrub: OriginScrub, looksUp: boolean): Promise<number | undefined> {
    const step = scrub.checkNext();
    if (step === undefined) return undefined;
    this.counts.scrubbedBytes += step.bytes;
    for (const finding of step.findings) await this.#apply(finding);
    if (step.sound === undefined) return step.bytes;
    if (await this.#parts.repairer.repairViews(step.sound, looksUp)) this.#looksUpAll = true;
    return step.bytes + (looksUp ? step.sound.entries.length * lookUpCost : 0);
  }

  async #apply(finding: Finding): Promise<void> {
    const applied = await this.#parts.repairer.apply(finding);
    if (!applied || finding.kind === 'tree') return;
    this.#retryMs = retryMs.first;
    this.#retryAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Tries to repair every quarantined segment from any peer. */
  async #repairQuarantined(): Promise<void> {
    const { repairer, clock, logger } = this.#parts;
    let failed = 0;
    for (const range of repairer.open()) {
      if (!this.#isStopped && (await repairer.repair(range)) !== undefined) failed += 1;
    }
    repairer.count();
    if (failed === 0) return;
    this.#retryAtMs = clock.monotonicMs() + this.#retryMs;
    logger.error({ segments: failed, retryMs: this.#retryMs }, 'no peer could return some of the corrupted segments');
    this.#retryMs = Math.min(retryMs.max, 2 * this.#retryMs);
  }

  /** Keeps the scrub to its rate, with one pause for several checks. Returns whether it has paused. */
  async #throttle(bytes: number): Promise<boolean> {
    const { options, commits, clock } = this.#parts;
    const ms = this.#owed.ms + (1_000 * Math.max(bytes, minCost)) / options.bytesPerSecond;
    const checks = this.#owed.checks + 1;
    this.#owed = ms < minPauseMs ? { ms, checks } : { ms: 0, checks: 0 };
    if (ms < minPauseMs) return await nextTurn(false);
    const before = this.#paused;
    this.#paused = { atMs: clock.monotonicMs(), commits: commits() };
    const commitRate = (1_000 * (this.#paused.commits - before.commits)) / Math.max(1, this.#paused.atMs - before.atMs);
    await this.#pause(ms * slowdown(commitRate, (1_000 * checks) / ms));
    return true;
  }

  /** Ends early if something is urgent or the scrub is stopped. */
  async #pause(ms: number): Promise<void> {
    if (this.#suspects.size === 0 && !this.#hasUnreadableIndex) await this.#sleep(ms);
  }

  /** Ends early if new corruption is reported or the scrub is stopped. */
  async #sleep(ms: number): Promise<void> {
    if (this.#isStopped) return;
    this.#wake = Promise.withResolvers();
    const timer = this.#parts.clock.setTimer(() => this.#wake.resolve(), ms);
    await this.#wake.promise;
    timer.close();
  }
}

/**
 * How many times longer the scrub pauses while the node commits. Both rates are per second, and `checkRate` is the
 * scrub's full rate. A busy node still checks one segment per commit if it can, so that passes do not grow longer and
 * longer.
 */
function slowdown(commitRate: number, checkRate: number): number {
  if (commitRate <= busyRate) return 1;
  return commitRate >= saturatedRate ? maxSlowdown : Math.max(1, Math.min(maxSlowdown, checkRate / commitRate));
}
