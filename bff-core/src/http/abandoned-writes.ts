import type { RequestListener, Server } from 'node:http';
import { FreezeWatch, readCloses } from '@grapevine/shared/http/freeze-watch.ts';

/**
 * Keeps a BFF that was frozen from forwarding the writes that the gateway has abandoned meanwhile. The client of such a
 * write may have succeeded elsewhere, and written newer values since.
 */
export class AbandonedWrites {
  readonly #freezes = new FreezeWatch();

  /** Returns a listener that passes all other requests on to `app`, by HTTP/1.1 or HTTP/2. */
  dropBefore(app: RequestListener): RequestListener {
    return (request, response) => {
      if (!this.#freezes.mayBeAbandoned(request)) return app(request, response);
      // A gateway never half-closes, so the server destroys a connection whose end it reads.
      void readCloses().then(() => request.socket.destroyed || app(request, response));
    };
  }

  /** Watches for freezes while `server` listens, and returns it. */
  watch(server: Server): Server {
    return server.on('listening', () => this.#freezes.start()).on('close', () => this.#freezes.stop());
  }
}
