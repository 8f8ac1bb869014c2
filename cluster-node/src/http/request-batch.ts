import type { Clock } from '@grapevine/shared/clock.ts';
import type { PublishBatchResponse } from '@grapevine/shared/contracts/publish-batch.ts';
import type { DurationHistogram } from '@grapevine/shared/duration-histogram.ts';
import { problemOf } from '@grapevine/shared/errors/problem.ts';
import type { Identity, IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import type { Failures } from './failures.ts';

export interface RequestBatchOptions {
  /** Verifies the identity of each request. */
  readonly verifier: IdentityVerifier;
  readonly failures: Failures;
  readonly clock: Clock;
  /** Each request of a batch counts as one by itself. */
  readonly requestSeconds: DurationHistogram;
}

/** A request in a batch. */
interface BatchedRequest {
  /** The caller's identity header. */
  readonly identity: string;
  readonly requestId?: string | undefined;
}

type Responses = PublishBatchResponse['responses'];

/**
 * Responds to each request of a batch as if it had been sent by itself to `route`. Resolves once all of them have their responses, which are in the
 * same order. Calls `respond` for all of them before it returns.
 */
export async function respondToEach<Request extends BatchedRequest>(
  { verifier, failures, clock, requestSeconds }: RequestBatchOptions,
  route: string,
  requests: readonly Request[],
  respond: (identity: Identity, request: Request) => Promise<{ readonly status: number; readonly body: object }>,
): Promise<Responses> {
  const startedMs = clock.monotonicMs();
  const method = 'POST';
  const responses = await Promise.all(
    requests.map(async (request): Promise<Responses[number]> => {
      try {
        return await respond(verifier.verify(request.identity), request);
      } catch (thrown) {
        const { requestId } = request;
        const error = failures.errorFor(thrown, { requestId, method, path: route });
        const retryAfter = error.retryAfterSeconds === undefined ? {} : { retryAfter: String(error.retryAfterSeconds) };
        return { status: error.status, ...retryAfter, body: problemOf(error, requestId) };
      }
    }),
  );
  const seconds = (clock.monotonicMs() - startedMs) / 1_000;
  for (const { status } of responses) requestSeconds.observe({ method, route, status }, seconds);
  return responses;
}
