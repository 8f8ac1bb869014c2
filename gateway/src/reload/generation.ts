import type { Route } from '@grapevine/shared/routes/route.ts';
import type { ResponseCache } from '../cache/response-cache.ts';
import type { OpenCredentials } from '../identify/open-credentials.ts';
import type { FollowedClusters } from '../identify/revocations/cluster-revocations.ts';
import type { Verifiers } from '../identify/stream-watch.ts';
import type { RateStatus } from '../limit/rate-limiter.ts';
import type { EdgeApp } from '../listen/edge-app.ts';
import type { Readiness } from '../observe/readiness.ts';
import type { UpstreamPool } from '../upstreams/choice/upstream-pool.ts';

/** The parts of one configuration that are used outside its requests. */
export interface GenerationParts {
  readonly routes: readonly Route[];
  readonly upstreams: UpstreamPool;
  /** Where to follow revocations. */
  readonly clusters: FollowedClusters;
  readonly rates: () => readonly RateStatus[];
  readonly readiness: () => Readiness;
  readonly cache: ResponseCache;
  readonly credentials: Pick<OpenCredentials, 'reload' | 'staleSources'>;
  readonly verifiers: Verifiers;
}

/**
 * The gateway as built from one configuration. Requests, streams and WebSockets finish in the generation in which they
 * started. A generation's resources are released once the generation has been replaced, and its last request has
 * finished.
 */
export class Generation {
  readonly parts: GenerationParts;
  readonly #app: EdgeApp;
  readonly #resources: Disposable;
  #openRequests = 0;
  #retired = false;

  constructor(parts: GenerationParts, app: EdgeApp, resources: Disposable) {
    this.parts = parts;
    this.#app = app;
    this.#resources = resources;
  }

  readonly handle: EdgeApp = (request, response) => {
    this.#openRequests++;
    request.context.onFinished.push(this.#leave);
    this.#app(request, response);
  };

  readonly #leave = (): void => {
    this.#openRequests--;
    this.#disposeWhenUnused();
  };

  /** No more requests start in this generation. */
  retire(): void {
    this.#retired = true;
    this.#disposeWhenUnused();
  }

  #disposeWhenUnused(): void {
    if (this.#retired && this.#openRequests === 0) this.#resources[Symbol.dispose]();
  }
}

/** A configuration that is ready to use. Call exactly one of the two methods, once. */
export interface PreparedChange {
  /** Uses the new configuration for every request that starts from now on. */
  commit(): void;
  /** Releases the resources of the new configuration. */
  abort(): void;
}
