import { setTimeout as pause } from 'node:timers/promises';
import { median } from '../harness.ts';
import { cpuMicroseconds } from '../process-cost.ts';

/** A running product with its client library. */
export interface JobSystem {
  /** Its server processes. */
  readonly pids: readonly number[];
  /** Resolves when the job is on disk. */
  publish(job: object): Promise<unknown>;
  /** Calls `handle` for each job until `signal` is aborted. Resolves when all that it has handled are settled. */
  work(concurrency: number, handle: () => void, signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

/** Items per second, and the CPU time for each in microseconds. */
type Rate = readonly [number, number];

const job = { order: 17, text: 'm'.repeat(200) };
/** Between unbatched jobs, in milliseconds: the last one is settled by then. */
const lonePauseMs = 40;
const loneConcurrency = 20;

/** Publishes for `ms` while one worker runs. The time ends when the worker has got the last job. */
export async function processJobs(system: JobSystem, callers: number, ms: number): Promise<Rate> {
  const stop = new AbortController();
  const allHandled = Promise.withResolvers<void>();
  let [handled, total] = [0, Number.POSITIVE_INFINITY];
  const handle = (): void => {
    if (++handled >= total) allHandled.resolve();
  };
  const working = system.work(callers, handle, stop.signal);
  const rate = await rateOf(system, async () => {
    total = await publishFor(system, callers, ms);
    if (handled < total) await Promise.race([allHandled.promise, working]);
    return total;
  });
  stop.abort();
  await working;
  return rate;
}

/** Returns the median times until a publish has ended and until its job starts, and the CPU time of a job, in ms. */
export async function loneJobs(system: JobSystem, ms: number): Promise<readonly number[]> {
  const stop = new AbortController();
  let started = Promise.withResolvers<number>();
  const working = system.work(loneConcurrency, () => started.resolve(performance.now()), stop.signal);
  const [publishesMs, startsMs]: [number[], number[]] = [[], []];
  const [, microseconds] = await rateOf(system, async () => {
    for (const endMs = performance.now() + ms; performance.now() < endMs; await pause(lonePauseMs)) {
      started = Promise.withResolvers();
      const sentMs = performance.now();
      await system.publish(job);
      publishesMs.push(performance.now() - sentMs);
      startsMs.push(Number(await Promise.race([started.promise, working])) - sentMs);
    }
    return startsMs.length;
  });
  stop.abort();
  await working;
  return [median(publishesMs), median(startsMs), microseconds / 1_000];
}

/** Each caller publishes one job after another. Returns their number. */
async function publishFor(system: JobSystem, callers: number, ms: number): Promise<number> {
  const endMs = performance.now() + ms;
  let published = 0;
  const call = async (): Promise<void> => {
    for (; performance.now() < endMs; published++) await system.publish(job);
  };
  await Promise.all(Array.from({ length: callers }, call));
  return published;
}

/** `run` returns its number of items. */
async function rateOf({ pids }: JobSystem, run: () => Promise<number>): Promise<Rate> {
  const used = (): number => [process.pid, ...pids].reduce((sum, pid) => sum + cpuMicroseconds(pid), 0);
  const [startMs, usedBefore] = [performance.now(), used()];
  const count = await run();
  return [(count * 1_000) / (performance.now() - startMs), (used() - usedBefore) / count];
}
