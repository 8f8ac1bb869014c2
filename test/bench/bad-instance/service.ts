import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type Behaviour, type Case, failure, type Reply, sound } from './cases.ts';

export const healthPath = '/health';
/** A request with this header fails at every instance. */
export const poisonHeader = 'x-poison';

/** The instances of one case behind one proxy. The body of a response is the instance's number, from 0. */
export class Service implements Disposable {
  readonly name: string;
  readonly hasPoison: boolean;
  /** Whether the fault lasts. */
  isBad = false;
  readonly #servers: readonly Server[];

  private constructor({ name, others, hasPoison = false }: Case) {
    this.name = name;
    this.hasPoison = hasPoison;
    this.#servers = [sound, ...others].map((behaviour, number) =>
      // A proxy must not lose a call because the instance closes an idle connection at that moment.
      createServer({ keepAliveTimeout: 0 }, (request, response) => {
        request.resume();
        const reply = this.#replyTo(request, behaviour);
        if (reply !== undefined) setTimeout(() => response.writeHead(reply.status).end(`${number}`), reply.afterMs);
      }),
    );
  }

  static async start(one: Case): Promise<Service> {
    const service = new Service(one);
    await Promise.all(service.#servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
    return service;
  }

  /** `host:port` of each instance. */
  get addresses(): string[] {
    return this.#servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close().closeAllConnections();
  }

  #replyTo({ url, headers }: IncomingMessage, behaviour: Behaviour): Reply | undefined {
    if (url === healthPath) return { status: 200, afterMs: 0 };
    if (poisonHeader in headers) return failure;
    return this.isBad ? behaviour() : sound();
  }
}
