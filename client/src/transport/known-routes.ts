import { GrapevineError } from '../client-error.ts';
import { TransportError } from './json-request.ts';

/**
 * Tells a mistake in a proxy's routes from an outage. Proxies such as Traefik respond with 404 while the gateway's
 * container restarts, so their 404 is retried for an API that has responded before.
 */
export class KnownRoutes {
  readonly #apis = new Set<string | undefined>();

  /** Notes that the API with this path has responded. */
  add(path: string): void {
    this.#apis.add(apiOf(path));
  }

  /** Settles like the `response` from `path`, but rejects with `UPSTREAM_FAILED` if a known route is gone. */
  async watch(path: string, response: Promise<unknown>): Promise<unknown> {
    try {
      const result = await response;
      this.add(path);
      return result;
    } catch (error) {
      const isGone = error instanceof TransportError && error.status === 404 && this.#apis.has(apiOf(path));
      throw isGone ? new GrapevineError('UPSTREAM_FAILED', error.message) : error;
    }
  }
}

/** The first segment of a path, by which a proxy usually chooses its route. */
function apiOf(path: string): string | undefined {
  return path.split('/', 2)[1];
}
