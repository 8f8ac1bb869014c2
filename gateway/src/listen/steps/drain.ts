import { LinkedList, ListEntry } from '../../collections/linked-list.ts';
import type { EdgeRequest, EdgeResponse, Step } from '../../request/request-context.ts';

class OpenRequest extends ListEntry {
  readonly request: EdgeRequest;
  readonly response: EdgeResponse;

  constructor(request: EdgeRequest, response: EdgeResponse) {
    super();
    this.request = request;
    this.response = response;
  }
}

/** Tracks open requests, so that a graceful shutdown can let them finish. */
export class Drain {
  readonly #open = new LinkedList<OpenRequest>();
  #draining = false;

  /** While draining, responses close their connection, so that clients open a new connection for their next request. */
  readonly step: Step = (request, response, next) => {
    const open = new OpenRequest(request, response);
    this.#open.add(open);
    request.context.onFinished.push(() => this.#open.delete(open));
    if (this.#draining) {
      response.shouldKeepAlive = false;
      request.context.isStopping = true;
    }
    next();
  };

  get draining(): boolean {
    return this.#draining;
  }

  /** Closes the connections of all open requests. */
  closeConnections(): void {
    for (const { request } of this.#open) request.socket.destroy();
  }

  /** From now on, connections close after their response. Ends the streams that would not end by themselves. */
  begin(): void {
    this.#draining = true;
    for (const { request, response } of this.#open) {
      request.context.isStopping = true;
      if (request.context.endStream !== undefined) request.context.endStream();
      else if (!response.headersSent) response.shouldKeepAlive = false;
    }
  }
}
