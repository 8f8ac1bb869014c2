import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { CancellationsRequest } from '@grapevine/shared/contracts/queues/job-control-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { StreamPorts } from '../messages/stream-ports.ts';

interface CancellationView {
  readonly id: string;
  readonly fencingToken: bigint;
}

/** Time between two requests of a stream after a request that failed or had no cancellation, in milliseconds. */
const pauseMs = 1_000;

/** Returns cancellations as soon as there are any. Throws `UNAVAILABLE` when the service stops. */
export async function waitForCancellations(
  { cluster, closing }: StreamPorts,
  worker: Caller,
  group: string,
  wait: CancellationsRequest,
): Promise<CancellationView[]> {
  const signal = AbortSignal.any(worker.signal === undefined ? [closing] : [closing, worker.signal]);
  try {
    const { cancellations } = await cluster.call({ ...worker, signal }, 'waitForCancellations', { group, ...wait });
    return cancellations.map(({ id, fencingToken }) => ({ id, fencingToken: BigInt(fencingToken) }));
  } catch (error) {
    throw closing.aborted ? new GrapevineError('UNAVAILABLE', 'This instance is stopping. Call again.') : error;
  }
}

/**
 * Yields cancellations until `worker.signal` is aborted. Errors are ignored, because the calls for jobs report lasting
 * errors.
 */
export async function* followCancellations(
  ports: StreamPorts,
  worker: Caller & { readonly signal: AbortSignal },
  group: string,
): AsyncGenerator<CancellationView[], void, undefined> {
  let after = '0';
  while (!worker.signal.aborted) {
    const found = await waitForCancellations(ports, worker, group, { after, waitMs: limits.leaseWaitMs }).catch(
      () => [],
    );
    const last = found.at(-1);
    if (last === undefined) await pause(pauseMs, worker.signal);
    else {
      after = String(last.fencingToken);
      yield found;
    }
  }
}
