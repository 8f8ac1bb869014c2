import type { MessageInitShape } from '@bufbuild/protobuf';
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Job } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { WorkRequest, WorkResponseSchema } from '../generated/grapevine/v1/queues_pb.ts';
import type { StreamPorts } from '../messages/stream-ports.ts';
import { ReadAhead } from '../rpc/read-ahead.ts';
import { followCancellations } from './cancellations.ts';
import { handBack } from './hand-back.ts';
import { groupOf, jobView, progressOf, resultView, settlementsOf } from './jobs.ts';
import { waitForJobs } from './wait-for-jobs.ts';

type Response = MessageInitShape<typeof WorkResponseSchema>;

/**
 * Delivers jobs while the client has credits, and settles the jobs that the client reports. Reports that arrive during
 * a call to the nodes are settled together by the next call. A client without open credits gets its next jobs with the
 * confirmation: this takes one call instead of two. Requests are read only as fast as the client reads the responses.
 * The stream ends after the client has ended its side and its settlements are confirmed. Throws `UNAVAILABLE` when the
 * service stops.
 */
export async function* work(
  ports: StreamPorts,
  caller: Caller,
  requests: AsyncIterable<WorkRequest>,
): AsyncGenerator<Response, void, undefined> {
  const { closing } = ports;
  const { cluster } = ports;
  const { readable, writable } = new TransformStream<Response, Response>();
  const writer = writable.getWriter();
  const ended = new AbortController();
  const signals = [ended.signal, closing, ...(caller.signal === undefined ? [] : [caller.signal])];
  // Calls with settlements are not cancelled when the worker leaves: the jobs that they lease could not be handed back.
  const client = { ...caller, signal: undefined };
  const worker = { ...client, signal: AbortSignal.any(signals) };
  const credits = new Credits();
  const incoming = new ReadAhead(requests, {
    maxItems: limits.leasedJobs,
    maxSize: limits.leasedJobs,
    sizeOf: ({ settlements, progress }) => settlements.length + progress.length,
  });
  const stopReading = (): void => incoming.stop();
  worker.signal.addEventListener('abort', stopReading);
  if (closing.aborted) stopReading();
  const fail = (error: unknown): Promise<void> => writer.abort(error).catch(() => undefined);
  const receive = async (): Promise<void> => {
    let group: string | undefined;
    let delivering: Promise<void> | undefined;
    for (;;) {
      const waiting = await incoming.take(callSize);
      if (waiting.length === 0) break;
      group = groupIn(waiting, group);
      const reported = waiting.flatMap((request) => request.settlements);
      const settlements = reported.length === 0 ? [] : settlementsOf(reported);
      const granted = waiting.reduce((sum, request) => sum + request.credits, 0);
      // Without open credits, no other call is waiting for jobs.
      const count = credits.open === 0 && settlements.length > 0 ? allowed(granted) : 0;
      credits.add(granted - count);
      const delivery = { worker, group, credits, writer };
      delivering ??= serve(ports, delivery, waiting[0]?.reportCancellations === true).catch(fail);
      await passOnProgress(ports, client, group, waiting);
      if (settlements.length === 0) continue;
      const { results, jobs } =
        count === 0
          ? { ...(await cluster.call(client, 'settle', { group, settlements })), jobs: [] }
          : await cluster.call(client, 'work', { group, settlements, count });
      const settled = reported.map(({ receipt }, i) => ({ receipt, result: resultView(results[i]) }));
      await send(ports, delivery, jobs, { settled });
      credits.add(count - jobs.length);
    }
    ended.abort();
    await delivering;
    await writer.close();
  };
  receive().catch(fail);
  try {
    yield* readable;
    if (closing.aborted) throw new GrapevineError('UNAVAILABLE', 'This instance is stopping. Open the stream again.');
  } finally {
    ended.abort();
  }
}

/** Returns how many of the waiting requests, from the first, fit into one call to the nodes. */
function callSize(waiting: readonly WorkRequest[]): number {
  let settlements = 0;
  let reports = 0;
  const end = waiting.findIndex((request) => {
    settlements += request.settlements.length;
    reports += request.progress.length;
    return Math.max(settlements, reports) > limits.leasedJobs;
  });
  return end === -1 ? waiting.length : end;
}

/** Throws `INVALID_ARGUMENT`. A report that does not reach the nodes is no reason to end the stream. */
async function passOnProgress(
  { cluster }: StreamPorts,
  client: Caller,
  group: string,
  requests: readonly WorkRequest[],
): Promise<void> {
  const reports = requests.flatMap(({ progress }) => progress);
  if (reports.length === 0) return;
  await cluster.call(client, 'reportProgress', { group, ...progressOf(reports) }).catch(() => undefined);
}

/** Jobs that the client still accepts. */
class Credits {
  #open = 0;
  #granted: () => void = () => undefined;

  get open(): number {
    return this.#open;
  }

  add(count: number): void {
    if (count === 0) return;
    this.#open = allowed(this.#open + count);
    this.#granted();
  }

  take(count: number): void {
    this.#open -= count;
  }

  /** Resolves when there are more credits, after `ms`, or when `signal` is aborted. */
  change(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', done);
        resolve();
      };
      const timer = setTimeout(done, ms);
      this.#granted = done;
      signal.addEventListener('abort', done);
    });
  }
}

/** Returns a number of open credits. Throws `INVALID_ARGUMENT` if there are too many. */
function allowed(open: number): number {
  if (open <= limits.leasedJobs) return open;
  throw new GrapevineError('INVALID_ARGUMENT', `credits: found ${open} open ones, expected at most 100.`);
}

interface Delivery {
  readonly worker: Caller & { readonly signal: AbortSignal };
  readonly group: string;
  readonly credits: Credits;
  readonly writer: WritableStreamDefaultWriter<Response>;
}

/** Sends the messages that the server pushes without a request: jobs, and cancellations if the client wants them. */
async function serve(ports: StreamPorts, delivery: Delivery, reportsCancellations: boolean): Promise<void> {
  const { worker, group, writer } = delivery;
  const report = async (): Promise<void> => {
    for await (const cancellations of followCancellations(ports, worker, group)) await writer.write({ cancellations });
  };
  await Promise.all([deliver(ports, delivery), reportsCancellations && report()]);
}

async function deliver(ports: StreamPorts, delivery: Delivery): Promise<void> {
  const { worker, group, credits, writer } = delivery;
  const { heartbeatMs } = ports;
  const { signal } = worker;
  await writer.write({});
  while (!signal.aborted) {
    if (credits.open === 0) await credits.change(heartbeatMs, signal);
    const count = credits.open;
    const waitMs = Math.min(heartbeatMs, limits.leaseWaitMs);
    const jobs = count === 0 ? [] : await waitForJobs(ports, worker, group, { count, waitMs });
    credits.take(jobs.length);
    if (jobs.length === 0 && !signal.aborted) await writer.write({});
    await send(ports, delivery, jobs);
  }
}

/** Sends jobs, after `first` if there is one. If the stream ends meanwhile, hands back the rest. */
async function send(
  { cluster }: StreamPorts,
  { worker, group, writer }: Delivery,
  jobs: readonly Job[],
  first?: Response,
): Promise<void> {
  let sent = 0;
  try {
    if (first !== undefined) await writer.write(first);
    for (const job of jobs) {
      if (worker.signal.aborted) break;
      await writer.write({ job: jobView(job) });
      sent++;
    }
  } finally {
    await handBack(cluster, worker, group, jobs.slice(sent));
  }
}

/** Returns the group of a stream, which only its first request names. */
function groupIn(requests: readonly WorkRequest[], earlier: string | undefined): string {
  const later = earlier === undefined ? requests.slice(1) : requests;
  if (later.some(({ group }) => group !== '')) {
    throw new GrapevineError('INVALID_ARGUMENT', 'group: expected it only in the first request of the stream.');
  }
  return earlier ?? groupOf(requests[0]?.group ?? '');
}
