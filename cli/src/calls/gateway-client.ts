import { Audit } from '@grapevine/client/audit.ts';
import { requiring } from '@grapevine/client/reading/consistency.ts';
import { readProof } from '@grapevine/client/reading/proofs.ts';
import { Subscriptions } from '@grapevine/client/reading/subscriptions.ts';
import { Api, type Call, type CallOptions } from '@grapevine/client/transport/api.ts';
import type { ConnectionListener } from '@grapevine/client/transport/connection-state.ts';
import { isRetryable, pause, pauseMs, retryForMs } from '@grapevine/client/transport/retry.ts';
import { Streams } from '@grapevine/client/transport/streams.ts';
import { type CellList, cellHeader, cellListSchema, cellsPath } from '@grapevine/shared/contracts/edge/cells.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import type { Selection } from '@grapevine/shared/contracts/messages/selection.ts';
import { z } from 'zod';
import type { Context } from '../context.ts';
import { errorForUser } from './gateway-errors.ts';
import { findTarget, type Target, type TargetOptions } from './target.ts';

/**
 * Commands do not retry after failures, because not all commands are safe to repeat. Commands wait longer than the
 * gateway's own timeouts, so that the user sees the gateway's reason.
 */
const once = { retryForMs: 0, timeoutMs: 45_000 };

export interface FollowOptions extends Selection {
  readonly since: string;
  readonly signal: AbortSignal;
  /** Is called at the beginning of each outage. */
  readonly onLost: (error: Error) => void;
}

/** Returns a client for the gateway that the options of a command select. `stop` aborts its calls. */
export async function gatewayFor(context: Context, options: TargetOptions, stop?: AbortSignal): Promise<GatewayClient> {
  return new GatewayClient(await findTarget(context, options), stop);
}

/**
 * The client library as commands use it: responses are checked against a schema, and every failure is a
 * `GrapevineError` or `CommandError` that includes a remedy.
 */
export class GatewayClient {
  readonly #target: Target;
  readonly #options: CallOptions;
  #hasCells = false;
  /** Whether the gateway has served a request of this client. */
  #hasSucceeded = false;

  constructor(target: Target, signal?: AbortSignal, options: CallOptions = once) {
    this.#target = target;
    this.#options = { ...options, ...(signal && { signal }) };
  }

  /** Returns a client that waits out rate limits and short outages, for a series of calls that are safe to repeat. */
  withRetries(): GatewayClient {
    return new GatewayClient(this.#target, this.#options.signal, { ...once, retryForMs });
  }

  /** Returns the gateway's cells; undefined unless an earlier response has shown that the gateway has cells. */
  async cells(): Promise<CellList | undefined> {
    return this.#hasCells ? await this.get(cellListSchema, cellsPath) : undefined;
  }

  async graphql<T>(schema: z.ZodType<T>, query: string, variables: object = {}): Promise<T> {
    const data = await this.#withinRate(() => this.#api().graphql(query, variables, this.#options)).catch(this.#fail);
    return parseInput(schema, data, 'the response of the web API', 'UPSTREAM_FAILED');
  }

  get<T>(schema: z.ZodType<T>, path: string): Promise<T> {
    return this.call(schema, { method: 'GET', path });
  }

  post<T>(schema: z.ZodType<T>, path: string, body: object): Promise<T> {
    return this.call(schema, { method: 'POST', path, body });
  }

  async delete(path: string): Promise<void> {
    await this.call(z.unknown(), { method: 'DELETE', path });
  }

  /** Calls the REST API. */
  async call<T>(schema: z.ZodType<T>, call: Call): Promise<T> {
    const body = await this.#withinRate(() => this.#api().call(call, this.#options)).catch(this.#fail);
    return parseInput(schema, body, `the response of ${call.path}`, 'UPSTREAM_FAILED');
  }

  /** Returns the proof of a message, unverified, from a node that has what `token` covers. Null if there is none. */
  proof(id: string, token?: string): Promise<unknown> {
    return this.#withinRate(() =>
      readProof((document) => this.#api().graphql(document, { id }, this.#options, requiring(token))),
    ).catch(this.#fail);
  }

  /** Runs `use` with the library's calls for auditors. */
  audit<T>(use: (source: Audit) => Promise<T>): Promise<T> {
    return use(new Audit(this.#api())).catch(this.#fail);
  }

  /** Yields the events of a feed (see `Feed` of the library) until `signal` aborts, each once, also after an outage. */
  async *follow<Event extends { readonly consistencyToken: string }>(
    schema: z.ZodType<Event>,
    query: string,
    { topics, onLost, ...options }: FollowOptions,
  ): AsyncGenerator<Event, void> {
    const api = this.#api((error) => error?.retryable && onLost(errorForUser(error, this.#target.url)));
    const itemOf = (event: Event): Event => parseInput(schema, event, 'the response of the web API', 'UPSTREAM_FAILED');
    try {
      yield* new Subscriptions(api, new Streams(api)).follow({ query, itemOf }, topics, options);
    } catch (error) {
      this.#fail(error);
    } finally {
      api.connection.close();
    }
  }

  /**
   * Repeats a request that a rate limit has refused, so that a command with many requests does not stop midway. A
   * refusal of the first request is reported, because the command has not caused that refusal.
   */
  async #withinRate<T>(send: () => Promise<T>): Promise<T> {
    const endMs = performance.now() + retryForMs;
    for (let attempt = 0; ; attempt++) {
      try {
        const response = await send();
        this.#hasSucceeded = true;
        return response;
      } catch (error) {
        const waitMs = pauseMs(attempt, error);
        const isLimited = isRetryable(error) && error.code === 'RATE_LIMITED';
        if (!isLimited || !this.#hasSucceeded || performance.now() + waitMs > endMs) throw error;
        await pause(waitMs, this.#options.signal);
      }
    }
  }

  /** With `onConnection`, the client probes the gateway during an outage until its `connection` is closed. */
  #api(onConnection?: ConnectionListener): Api {
    return new Api({ ...this.#target, ...(onConnection && { onConnection }), fetch: this.#fetch });
  }

  readonly #fetch: typeof fetch = async (url, init) => {
    // A redirect would turn a POST into a GET.
    const response = await fetch(url, { ...init, redirect: 'error' });
    this.#hasCells = response.headers.has(cellHeader);
    return response;
  };

  readonly #fail = (error: unknown): never => {
    throw error instanceof Error ? errorForUser(error, this.#target.url) : error;
  };
}
