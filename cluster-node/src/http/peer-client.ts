import { jsonOrUndefined } from '@grapevine/shared/cluster-client/json-call.ts';
import { decodeToken, encodeToken, type Vector } from '@grapevine/shared/contracts/consistency-token.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import {
  belowResponseSchema,
  consistencyResponseSchema,
  type HeadsResponse,
  headsResponseSchema,
  type Member,
  originRootResponseSchema,
  rootResponseSchema,
} from '@grapevine/shared/contracts/node-api.ts';
import { voteResponseSchema } from '@grapevine/shared/contracts/queue-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { errorFromProblem } from '@grapevine/shared/errors/problem.ts';
import { connectionError } from '@grapevine/shared/http/connection-error.ts';
import type { PeerFetch } from '@grapevine/shared/http-client/peer-fetch.ts';
import type { StreamedResponse } from '@grapevine/shared/http-client/streamed-call.ts';
import type { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import type { Scope } from '@grapevine/shared/identity/scopes.ts';
import { DecodeError } from '@grapevine/shared/log/decode-error.ts';
import { hashAt, hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { z } from 'zod';
import type { PeerTree } from '../forks/find-fork.ts';
import type { Vote, VoteQuestion } from '../queue-driver/voters.ts';
import { FrameDecoder } from '../wire/segment-frames.ts';

/** Maximum size of a JSON response, in bytes. The heads of 1,024 origins take less than 512 KiB. */
const maxResponseBytes = 1024 * 1024;

/** Selects segments of a peer. */
export interface SegmentsRequest {
  /** What this node already has, for at most 1,024 origins. */
  readonly since: Vector;
  /** Only segments of these origins, at most 1,024. All origins if absent. */
  readonly origins?: readonly string[];
  /** The response ends with the segment that reaches this number of bytes. 1 returns a single segment. */
  readonly limitBytes?: number;
}

/** Identity and transport for requests to other nodes. */
export interface PeerAccess {
  /** Signs identities for the audience `node`. */
  readonly signer: IdentitySigner;
  /** The subject of this node's requests. */
  readonly subject: string;
  readonly fetch: PeerFetch;
}

/** Sends requests to another node's HTTP API. `signal` limits the time for all of them together. */
export class PeerClient {
  readonly #peer: Pick<Member, 'name' | 'http'>;
  readonly #access: PeerAccess;
  readonly #signal: AbortSignal;

  constructor(peer: Pick<Member, 'name' | 'http'>, access: PeerAccess, signal: AbortSignal) {
    this.#peer = peer;
    this.#access = access;
    this.#signal = signal;
  }

  /**
   * Returns the peer's heads, with unverified signatures. Throws `UNAVAILABLE` or `UPSTREAM_FAILED` with the name of
   * the peer.
   */
  async heads(): Promise<HeadsResponse> {
    const heads = await this.#call('/v1/heads', headsResponseSchema);
    if (heads === undefined) throw this.#failed('returned no heads');
    return heads;
  }

  /** Returns the root, in hex, of the first `size` entries of `origin`. Returns undefined if the peer has fewer. */
  async rootAt(origin: string, size: number): Promise<string | undefined> {
    const body = await this.#call(`/v1/origins/${origin}/root?size=${size}`, originRootResponseSchema);
    return body?.root;
  }

  /** Returns the root over all logs of the peer. */
  async root(): Promise<string> {
    const body = await this.#call('/v1/root', rootResponseSchema);
    if (body === undefined) throw this.#failed('returned no root');
    return body.root;
  }

  /**
   * Returns the peer's unverified tree of `origin`. Its methods throw `UPSTREAM_FAILED` if the peer has fewer entries.
   */
  treeOf(origin: string): PeerTree {
    const path = `/v1/origins/${origin}`;
    const require = async <Schema extends z.ZodType>(query: string, schema: Schema): Promise<z.output<Schema>> => {
      const body = await this.#call(`${path}${query}`, schema);
      if (body === undefined) throw this.#failed(`has fewer entries of origin ${origin} than its head claims`);
      return body;
    };
    return {
      peaks: async (size) => {
        const { peaks = '' } = await require(`/root?size=${size}&peaks=true`, originRootResponseSchema);
        return hashesIn(peaks);
      },
      below: async ({ level, index }, depth) => {
        const body = await require(`/subtree?level=${level}&index=${index}&depth=${depth}`, belowResponseSchema);
        return Uint8Array.fromBase64(body.below, { alphabet: 'base64url' });
      },
      consistency: async (from, to) => {
        const body = await require(`/consistency?from=${from}&to=${to}`, consistencyResponseSchema);
        return body.path.map((hash) => Uint8Array.fromHex(hash));
      },
    };
  }

  /**
   * Returns the peer's segments that `since` does not cover, in order for each origin, as they arrive. They are not
   * verified. A slow reader slows down the peer. Throws `UNAVAILABLE` or `UPSTREAM_FAILED` with the name of the peer,
   * also after some segments.
   */
  async *segments({ since, origins, limitBytes }: SegmentsRequest): AsyncGenerator<readonly Uint8Array[], void> {
    const query = new URLSearchParams({ since: encodeToken(since) });
    if (origins !== undefined) query.set('origins', origins.join());
    if (limitBytes !== undefined) query.set('limitBytes', String(limitBytes));
    const response = await this.#request(`/v1/segments?${query}`, ['cluster:read', 'messages:read']);
    if (response.status !== 200) throw this.#refused('/v1/segments', response.status, await this.#bodyOf(response));
    const frames = new FrameDecoder();
    try {
      for await (const bytes of response.body) yield frames.push(bytes);
      frames.end();
    } catch (error) {
      throw error instanceof DecodeError
        ? this.#failed(`sent invalid segments: ${error.message}`)
        : this.#unreachable(error);
    }
  }

  /** Returns the peer's vote on claims to groups. Returns undefined if its release has no work queues. */
  async vote(request: VoteQuestion): Promise<Vote | undefined> {
    const body = await this.#call('/v1/queue-votes', voteResponseSchema, JSON.stringify(request));
    return body && { ...body, vector: decodeToken(body.vector) };
  }

  /** Returns the response parsed with `schema`, or undefined if the status is 404. Sends `json`, if there is any. */
  async #call<Schema extends z.ZodType>(
    path: string,
    schema: Schema,
    json?: string,
  ): Promise<z.output<Schema> | undefined> {
    const response = await this.#request(path, ['cluster:read'], json);
    const body = await this.#bodyOf(response);
    if (response.status === 404) return undefined;
    const parsed = schema.safeParse(body);
    if (response.status === 200 && parsed.success) return parsed.data;
    throw this.#refused(path, response.status, body);
  }

  async #request(path: string, scopes: readonly Scope[], json?: string): Promise<StreamedResponse> {
    const { signer, subject, fetch } = this.#access;
    const identity = { [identityHeader]: signer.sign({ subject, scopes }) };
    try {
      return await fetch(new URL(path, this.#peer.http), {
        ...(json === undefined
          ? { headers: identity }
          : { method: 'POST', body: json, headers: { ...identity, 'content-type': 'application/json' } }),
        signal: this.#signal,
      });
    } catch (error) {
      throw this.#unreachable(error);
    }
  }

  async #bodyOf(response: StreamedResponse): Promise<unknown> {
    try {
      return jsonOrUndefined(await response.text(maxResponseBytes));
    } catch (error) {
      throw this.#unreachable(error);
    }
  }

  #unreachable(error: unknown): GrapevineError {
    const reason = error instanceof Error ? connectionError(error).message : String(error);
    return new GrapevineError(
      'UNAVAILABLE',
      `The request to node ${this.#peer.name} at ${this.#peer.http} failed: ${reason}.`,
      { retryAfterSeconds: 1, cause: error },
    );
  }

  #refused(path: string, status: number, body: unknown): GrapevineError {
    const problem = errorFromProblem(body);
    return this.#failed(
      problem === undefined
        ? `responded to ${path} with status ${status} and an invalid body`
        : `rejected ${path}: ${problem.message}`,
    );
  }

  #failed(what: string): GrapevineError {
    return new GrapevineError('UPSTREAM_FAILED', `Node ${this.#peer.name} at ${this.#peer.http} ${what}.`);
  }
}

function hashesIn(text: string): Uint8Array[] {
  const bytes = Uint8Array.fromBase64(text, { alphabet: 'base64url' });
  return Array.from({ length: Math.floor(bytes.length / hashLength) }, (_, i) => hashAt(bytes, i));
}
