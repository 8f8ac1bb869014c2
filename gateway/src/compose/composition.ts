import type { PartConfig } from '@grapevine/shared/config/gateway/compose-schema.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import type { EdgeApp } from '../listen/edge-app.ts';
import type { EdgeRequest } from '../request/request-context.ts';
import { ClientDisconnected } from '../upstreams/engines/failures.ts';
import { partJson } from './part-json.ts';
import { PartRequest } from './part-request.ts';
import { PartResponse } from './part-response.ts';
import { type Parameters, parametersOf, partTarget } from './part-target.ts';

export interface CompositionPorts {
  /** Runs the gateway's steps for a part. */
  readonly app: EdgeApp;
  readonly failures: { inc(labels: { route: string; part: string; code: string }): void };
}

/** One request on a composed route, with the requests for its parts. */
export class Composition {
  readonly #request: EdgeRequest;
  readonly #route: Route;
  readonly #ports: CompositionPorts;
  readonly #parameters: Parameters;
  readonly #responses: PartResponse[] = [];

  constructor(request: EdgeRequest, route: Route, ports: CompositionPorts) {
    this.#request = request;
    this.#route = route;
    this.#ports = ports;
    this.#parameters = parametersOf(route.config.path, request.url);
  }

  /**
   * Returns the JSON of the response, at the latest after `deadlineMs`. Rejects with the error of the first required
   * part that fails, or with `ClientDisconnected`. Parts that are still open are cancelled when the request finishes.
   */
  async run(parts: Readonly<Record<string, PartConfig>>, deadlineMs: number): Promise<string> {
    const message = `There was no complete response within ${deadlineMs} ms.`;
    const deadline = setTimeout(() => this.#failOpenParts(new GrapevineError('UPSTREAM_TIMEOUT', message)), deadlineMs);
    this.#request.context.onFinished.push(() => {
      clearTimeout(deadline);
      this.#failOpenParts(new ClientDisconnected('the composed request has finished'));
    });
    const outcomes = await Promise.all(
      Object.entries(parts).map(async ([name, part]) => [name, await this.#outcomeOf(name, part)] as const),
    );
    const data: string[] = [];
    const missing: Record<string, object> = {};
    for (const [name, outcome] of outcomes) {
      if (typeof outcome === 'string') data.push(`${JSON.stringify(name)}:${outcome}`);
      else
        missing[name] = { code: outcome.code, detail: outcome.message, retryAfterSeconds: outcome.retryAfterSeconds };
    }
    return `{"data":{${data.join(',')}},"missing":${JSON.stringify(missing)}}`;
  }

  /** Returns the JSON of a part, or why an optional part is missing. */
  async #outcomeOf(name: string, part: PartConfig): Promise<string | GrapevineError> {
    try {
      return await this.#fetch(part);
    } catch (thrown) {
      if (thrown instanceof ClientDisconnected) throw thrown;
      const error = toGrapevineError(thrown);
      this.#ports.failures.inc({ route: this.#route.name, part: name, code: error.code });
      if (part.optional) return error;
      const { code, message, retryAfterSeconds, cause } = error;
      const retry = retryAfterSeconds === undefined ? {} : { retryAfterSeconds };
      const options = { ...retry, cause, extensions: { part: name } };
      throw new GrapevineError(code, `The required part ${name} failed. ${message}`, options);
    }
  }

  async #fetch({ path, maxBytes, optional }: PartConfig): Promise<string> {
    const request = new PartRequest(this.#request, path, partTarget(path, this.#parameters));
    const response = new PartResponse(maxBytes);
    this.#responses.push(response);
    this.#ports.app(request, response);
    const received = await response.received.finally(() => request.context.finish());
    const challenges = [received.headers['www-authenticate'] ?? []].flat().join(', ');
    if (!optional && challenges !== '') this.#request.context.setResponseHeader('www-authenticate', challenges);
    return partJson(received, maxBytes);
  }

  #failOpenParts(error: Error): void {
    for (const response of this.#responses) response.fail(error);
  }
}
