import type { PublishBatchResponse } from '@grapevine/shared/contracts/messages/publish-batch.ts';
import { problemOf } from '@grapevine/shared/contracts/problem.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity, IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Histogram } from '@prometheus-io/client';
import type { Failures } from './failures.ts';

export interface RequestBatchOptions {
  /** Verifies the identity of each request. */
  readonly verifier: IdentityVerifier;
  readonly failures: Failures;
  readonly clock: Clock;
  /** Each request of a batch is measured as a separate request. */
  readonly requestSeconds: Histogram<'method' | 'route' | 'status'>;
}

/** A request in a batch. */
interface BatchedRequest {
  /** The caller's identity header. */
  readonly identity: string;
  readonly requestId?: string | undefined;
}

type BatchResponse = PublishBatchResponse['responses'][number];

/** Requests of one caller that are served together, which takes hardly longer than serving a single request. */
export type Run<Decoded> = readonly [Decoded, ...Decoded[]];

/** The response to a request, or what was thrown for it. */
export type RequestOutcome = { readonly status: number; readonly body: object } | { readonly thrown: unknown };

/** How a kind of request is served. */
export interface BatchRoute<Request, Decoded> {
  /** Where such a request is sent by itself. */
  readonly path: string;
  /** Throws if the request is invalid or forbidden. */
  decode(identity: Identity, request: Request): Decoded;
  /** Whether the next request of the same caller can join a run. Default: each request is served by itself. */
  canJoin?(run: Run<Decoded>, next: Decoded): boolean;
  /** Resolves with the outcome of each request. A rejection applies to all requests of the run. */
  serve(identity: Identity, run: Run<Decoded>): Promise<readonly RequestOutcome[]>;
}

interface PlacedRun<Decoded> {
  readonly identity: Identity;
  /** The index of the run's first request. The run's other requests follow directly. */
  readonly start: number;
  readonly run: [Decoded, ...Decoded[]];
}

/**
 * Responds to each request of a batch as if it had been sent by itself. Resolves once all requests have their
 * responses, which are in the same order.
 */
export async function respondToEach<Request extends BatchedRequest, Decoded>(
  { verifier, failures, clock, requestSeconds }: RequestBatchOptions,
  route: BatchRoute<Request, Decoded>,
  requests: readonly Request[],
): Promise<BatchResponse[]> {
  const startedMs = clock.monotonicMs();
  const outcomes: RequestOutcome[] = [];
  const runs: PlacedRun<Decoded>[] = [];
  requests.forEach((request, i) => {
    try {
      const identity = verifier.verify(request.identity);
      const decoded = route.decode(identity, request);
      const last = runs.at(-1);
      const follows = last?.identity === identity && last.start + last.run.length === i;
      if (follows && route.canJoin?.(last.run, decoded) === true) last.run.push(decoded);
      else runs.push({ identity, start: i, run: [decoded] });
    } catch (thrown) {
      outcomes[i] = { thrown };
    }
  });
  const serve = async ({ identity, start, run }: PlacedRun<Decoded>): Promise<void> => {
    const served = await route.serve(identity, run).catch((thrown: unknown) => run.map(() => ({ thrown })));
    served.forEach((outcome, i) => {
      outcomes[start + i] = outcome;
    });
  };
  await Promise.all(runs.map(serve));
  const method = 'POST';
  const { path } = route;
  const seconds = (clock.monotonicMs() - startedMs) / 1_000;
  return outcomes.map((outcome, i) => {
    const requestId = requests[i]?.requestId;
    const response =
      'thrown' in outcome
        ? responseOf(failures.errorFor(outcome.thrown, { requestId, method, path }), requestId)
        : outcome;
    requestSeconds.observe({ method, route: path, status: response.status }, seconds);
    return response;
  });
}

function responseOf(error: GrapevineError, requestId: string | undefined): BatchResponse {
  const retryAfter = error.retryAfterSeconds === undefined ? {} : { retryAfter: String(error.retryAfterSeconds) };
  return { status: error.status, ...retryAfter, body: problemOf(error, requestId) };
}
