import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { OpenCredentials } from './auth/open-credentials.ts';
import type { ResponseCache } from './cache/response-cache.ts';
import type { RateStatus } from './limits/rate-limiter.ts';
import type { LoadLimits } from './load/load-limits.ts';
import type { Step } from './request-context.ts';
import type { RouteTable } from './routes/route-table.ts';
import type { UpstreamPool } from './upstreams/upstream-pool.ts';

/** Everything that the gateway builds from one configuration. */
export interface GenerationParts {
  readonly config: GatewayConfig;
  readonly routes: RouteTable;
  readonly upstreams: UpstreamPool;
  readonly rates: () => readonly RateStatus[];
  readonly load: LoadLimits;
  readonly cache: ResponseCache;
  /** Each request passes them in this order. */
  readonly steps: readonly Step[];
  readonly credentials: Pick<OpenCredentials, 'reload' | 'staleSources'>;
}

/**
 * The gateway as built from one configuration. Requests, streams and WebSockets finish in the generation in which they
 * started. Its resources are released once it has been replaced and the last of them has finished.
 */
export class Generation {
  readonly parts: GenerationParts;
  readonly #resources: Disposable;
  #openRequests = 0;
  #retired = false;

  constructor(parts: GenerationParts, resources: Disposable) {
    this.parts = parts;
    this.#resources = resources;
  }

  /** A request starts in this generation. */
  enter(): void {
    this.#openRequests++;
  }

  /** A request that started in this generation has finished. */
  leave(): void {
    this.#openRequests--;
    this.#disposeWhenUnused();
  }

  /** No further request starts in this generation. */
  retire(): void {
    this.#retired = true;
    this.#disposeWhenUnused();
  }

  #disposeWhenUnused(): void {
    if (this.#retired && this.#openRequests === 0) this.#resources[Symbol.dispose]();
  }
}
