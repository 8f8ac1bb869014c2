import type { FetchInit, FetchResponse } from '@grapevine/client/transport/json-request.ts';
import { Turns } from '@grapevine/shared/resilience/turns.ts';
import { Agent, request } from 'undici';

/** One connection per client would exceed this process's limit on open files. */
const connections = 100;

/**
 * The HTTP connections of many clients in one process. When thousands of clients reconnect at once, requests time out
 * while they wait. Timed-out requests are dropped here. In the agent's queue, each of them would close a connection,
 * and the process would do nothing but open new connections.
 */
export class SharedConnections implements Disposable {
  readonly #agent = new Agent({ connections });
  readonly #turns = new Turns(connections);

  /** The part of `fetch` that the client library uses. */
  readonly fetch = (url: string, { method, headers, body, signal }: FetchInit): Promise<FetchResponse> =>
    this.#turns.run('all clients', async () => {
      signal.throwIfAborted();
      const response = await request(url, { method, headers, body: body ?? null, signal, dispatcher: this.#agent });
      const text = await response.body.text();
      return {
        status: response.statusCode,
        ok: response.statusCode >= 200 && response.statusCode < 300,
        headers: { get: (name) => response.headers[name]?.toString() ?? null },
        text: async () => text,
      };
    });

  [Symbol.dispose](): void {
    void this.#agent.destroy();
  }
}
