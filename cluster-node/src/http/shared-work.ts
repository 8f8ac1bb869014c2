import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { SettleRequest, WorkResponse } from '@grapevine/shared/contracts/queue-api.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';

/** The requests of several workers as one: it settles all their jobs, and leases one for each worker. */
export interface SharedRequest extends SettleRequest {
  readonly identity: Identity;
  readonly group: string;
  count: number;
}

interface Share {
  readonly request: SharedRequest;
  readonly response: PromiseWithResolvers<WorkResponse>;
}

/** Joins the requests in a batch that have the same caller and group. Serving one takes hardly longer for many jobs than for a single one. */
export class SharedWork {
  readonly #shares: Share[] = [];

  /** Adds the request of a worker that wants one further job. Resolves with its part of the response. */
  add(identity: Identity, group: string, { settlements }: SettleRequest): Promise<WorkResponse> {
    const { request, response } = this.#shareFor(identity, group, settlements.length);
    const worker = request.count++;
    const end = request.settlements.push(...settlements);
    return response.promise.then(({ results, jobs }) => ({
      results: results.slice(end - settlements.length, end),
      jobs: jobs.slice(worker, worker + 1),
    }));
  }

  /** Serves the joined requests. Call it once, after all were added. */
  serve(work: (request: SharedRequest) => Promise<WorkResponse>): void {
    for (const { request, response } of this.#shares) work(request).then(response.resolve, response.reject);
  }

  #shareFor(identity: Identity, group: string, settlements: number): Share {
    const fits = ({ request }: Share): boolean =>
      request.identity === identity &&
      request.group === group &&
      request.settlements.length + settlements <= limits.leasedJobs;
    const found = this.#shares.find(fits);
    if (found !== undefined) return found;
    const request = { identity, group, settlements: [], count: 0 };
    const share = { request, response: Promise.withResolvers<WorkResponse>() };
    this.#shares.push(share);
    return share;
  }
}
