import { setImmediate as nextTurn } from 'node:timers/promises';
import { maxRangesListed, type OriginRepair, type RepairRequest } from '@grapevine/shared/contracts/cluster/repair.ts';
import type { Fork } from '@grapevine/shared/contracts/node-api.ts';
import type { ProgressLog } from '@grapevine/shared/progress/progress-log.ts';
import { StepCounter } from '@grapevine/shared/progress/step-counter.ts';
import { readHeads } from '../../store/head-record.ts';
import { indexNumbers } from '../../store/indexes/indexes.ts';
import { isManifestSound } from '../../store/indexes/repair-manifest.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { ParityCheck } from '../../store/parity/parity-database.ts';
import { isQuarantined } from '../../store/quarantine.ts';
import type { LogChecks } from '../../store/stored-log.ts';
import { type Finding, OriginScrub } from './origin-scrub.ts';
import { scrubParity } from './parity-scrub.ts';
import type { RepairTask } from './repair-task.ts';
import { nodesIn, type Repairer } from './repairer.ts';

export interface RepairParts {
  readonly store: Pick<LogStore, 'flushed'>;
  readonly parity: ParityCheck;
  readonly checks: LogChecks;
  readonly repairer: Repairer;
  readonly progress: Pick<ProgressLog, 'note'>;
  /** Every fork that this node remembers. */
  readonly forks: () => readonly Fork[];
}

/**
 * Limit for passes over one log. Corruption can hide more corruption until it is repaired; the scrub finds the rest.
 */
const maxPasses = 3;

interface LogRepair {
  readonly origin: string;
  readonly size: number;
  readonly fork: Fork | undefined;
  /** Number of entries from the start of the log that are known to be sound or corrupted. */
  checked: number;
  treeNodes: number;
  /** First entries of the ranges that are or were corrupted. */
  readonly damaged: Set<number>;
  /** Ranges that are still corrupted, by first entry. */
  readonly left: Map<number, OriginRepair['left'][number]>;
}

/**
 * One repair. The run first retries what is already in quarantine, which is quick. Then it checks the parity and the
 * logs, one step per turn of the event loop, and repairs the corruption that it finds. It does not touch forked logs: a
 * segment of the other branch is neither corruption nor a valid copy.
 */
export class RepairRun implements RepairTask {
  complete = false;
  indexes = 0;
  readonly #parts: RepairParts;
  readonly #request: RepairRequest;
  readonly #stop: AbortSignal;
  readonly #logs: readonly LogRepair[];

  constructor(parts: RepairParts, request: RepairRequest, stop: AbortSignal) {
    this.#parts = parts;
    this.#request = request;
    this.#stop = stop;
    const forks = parts.forks().filter(({ endedMs }) => endedMs === null);
    const heads = [...readHeads(parts.store.flushed)].map(({ head }) => head);
    const chosen = heads.filter(({ origin }) => request.origin === undefined || request.origin === origin);
    this.#logs = chosen.map(({ origin, size }) => {
      const fork = forks.find((one) => one.origin === origin);
      return { origin, size, fork, checked: 0, treeNodes: 0, damaged: new Set(), left: new Map() };
    });
  }

  async run(): Promise<void> {
    const { store, repairer } = this.#parts;
    // The manifests of the indexes are repaired first, because the repair of a segment needs them. Other corrupted
    // records of the indexes can wait: each read corrects them with the parity.
    this.indexes = this.#request.dryRun
      ? indexNumbers.filter((index) => !isManifestSound(store.flushed, index)).length
      : await repairer.repairManifests();
    const logs = this.#logs.filter(({ fork }) => fork === undefined);
    for (const log of logs) await this.#repairQuarantined(log);
    this.indexes += await this.#checkParity();
    const total = logs.reduce((sum, { size }) => sum + size, 0);
    using entries = new StepCounter(this.#parts.progress.note, 'checking entries for a repair', total);
    for (const log of logs) {
      await this.#repair(log, entries);
      if (!this.#request.dryRun) this.#forgetRepaired(log);
    }
    repairer.count();
    this.complete = !this.#stop.aborted;
  }

  /** The result for each log so far: forked logs first, then logs with corruption left. */
  report(): OriginRepair[] {
    const order = ['forked', 'damaged', 'mended', 'unfinished', 'sound'];
    const origins = this.#logs.map((log) => this.#reportOf(log));
    return origins.sort((a, b) => order.indexOf(a.state) - order.indexOf(b.state));
  }

  /** Returns the number of corrupted stripes. */
  async #checkParity(): Promise<number> {
    const { parity, progress } = this.#parts;
    using stripes = new StepCounter(progress.note, 'checking stripes for a repair', parity.countStripes());
    const steps = scrubParity(parity, this.#request.dryRun);
    for (; !this.#stop.aborted; await nextTurn()) {
      const step = await steps.next();
      if (step.done === true) return step.value;
      stripes.add(step.value);
    }
    return 0;
  }

  async #repair(log: LogRepair, entries: StepCounter): Promise<void> {
    for (let pass = 1; pass <= maxPasses && !this.#stop.aborted; pass++) {
      const { found, isConclusive } = await this.#scrub(log, entries);
      if (!found) return;
      await this.#repairQuarantined(log);
      if (isConclusive || this.#request.dryRun) return;
    }
  }

  /** Returns whether it found new corruption, and whether no more corruption can be hidden behind it. */
  async #scrub(
    log: LogRepair,
    entries: StepCounter,
  ): Promise<{ readonly found: boolean; readonly isConclusive: boolean }> {
    const { store, checks } = this.#parts;
    let found = false;
    let isConclusive = true;
    const scrub = new OriginScrub(store.flushed, log.origin, checks, 0, log.size);
    for (let step = scrub.checkNext(); step !== undefined && !this.#stop.aborted; step = scrub.checkNext()) {
      for (const finding of step.findings) {
        await this.#note(log, finding);
        found = true;
      }
      if (step.isInconclusive) isConclusive = false;
      if (isConclusive && scrub.next > log.checked) {
        entries.add(scrub.next - log.checked);
        log.checked = scrub.next;
      }
      await nextTurn();
    }
    return { found, isConclusive };
  }

  async #note(log: LogRepair, finding: Finding): Promise<void> {
    const { dryRun } = this.#request;
    if (!dryRun && !(await this.#parts.repairer.apply(finding))) return;
    if (finding.kind === 'tree') {
      log.treeNodes += nodesIn(finding);
      return;
    }
    const { firstSeq, endSeq, reason: damage } = finding;
    log.damaged.add(firstSeq);
    // A record with a corrupted key is only removed: nothing is missing from the log there.
    if (endSeq === firstSeq) return;
    log.left.set(firstSeq, { firstSeq, endSeq, damage, why: dryRun ? this.#plan() : 'Not tried yet.' });
  }

  /** Tries each range of the log once. If a range was repaired in part, the rest is treated as another range. */
  async #repairQuarantined(log: LogRepair): Promise<void> {
    const tried = new Set<number>();
    const untried = () =>
      this.#parts.repairer.open().filter(({ origin, firstSeq }) => origin === log.origin && !tried.has(firstSeq));
    for (let open = untried(); open.length > 0 && !this.#stop.aborted; open = untried()) {
      for (const range of open) {
        if (this.#stop.aborted) break;
        tried.add(range.firstSeq);
        log.damaged.add(range.firstSeq);
        const { firstSeq, endSeq, reason: damage } = range;
        const why = this.#request.dryRun ? this.#plan() : await this.#parts.repairer.repair(range, this.#request.from);
        if (why === undefined) log.left.delete(firstSeq);
        else log.left.set(firstSeq, { firstSeq, endSeq, damage, why });
      }
    }
  }

  /** The scrub repairs what is in quarantine too, and may have been quicker. */
  #forgetRepaired({ origin, left }: LogRepair): void {
    for (const firstSeq of left.keys()) {
      if (!isQuarantined(this.#parts.store.flushed, origin, firstSeq)) left.delete(firstSeq);
    }
  }

  #plan(): string {
    return `It would be fetched from ${this.#request.from ?? 'a peer that has it'}.`;
  }

  #reportOf(log: LogRepair): OriginRepair {
    const { origin, size, checked, damaged, treeNodes, left, fork } = log;
    const named = [...left.values()].slice(0, maxRangesListed);
    return {
      origin,
      state: this.#stateOf(log),
      size,
      checked,
      damaged: damaged.size,
      mended: this.#request.dryRun ? 0 : damaged.size - left.size,
      treeNodes,
      left: named,
      fork: fork === undefined ? null : { seq: fork.seq, own: fork.own.id, other: fork.other.id, peer: fork.peer },
      setAside: null,
    };
  }

  #stateOf({ size, checked, damaged, treeNodes, left, fork }: LogRepair): OriginRepair['state'] {
    if (fork !== undefined) return 'forked';
    const found = damaged.size + treeNodes;
    if (left.size > 0 || (this.#request.dryRun && found > 0)) return 'damaged';
    if (checked < size) return 'unfinished';
    return found > 0 ? 'mended' : 'sound';
  }
}
