import type { Holdings, StatusPollResponse } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { type EncodedRequest, encodeRequest } from '@grapevine/shared/contracts/encode-request.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import type { HeadsResponse, Member } from '@grapevine/shared/contracts/node-api.ts';
import { operations, type RequestOf, type ResponseOf } from '@grapevine/shared/contracts/operations.ts';
import { decodeToken, encodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { errorFromProblem } from '@grapevine/shared/contracts/problem.ts';
import type { Scope } from '@grapevine/shared/contracts/scopes.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { connectionError } from '@grapevine/shared/http/connection-error.ts';
import type { PeerFetch } from '@grapevine/shared/http-client/peer-fetch.ts';
import type { StreamedResponse } from '@grapevine/shared/http-client/streamed-call.ts';
import type { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { hashAt, hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import { stepBytes, type TransferLimit } from '../../background/transfer-limit.ts';
import type { PeerTree } from '../../integrity/forks/find-fork.ts';
import { FrameDecoder } from '../../network/wire/segment-frames.ts';
import { maxOrigins } from '../../store/indexes/ordinals.ts';

type VoteCall = Omit<RequestOf<'vote'>, 'claims'> & { readonly claims: Readonly<RequestOf<'vote'>['claims']> };
type PeerVote = Omit<ResponseOf<'vote'>, 'vector'> & { readonly vector: Vector };

/**
 * Maximum size of a JSON response, in bytes. The largest response has a head of less than 512 bytes for each stored
 * log.
 */
const maxResponseBytes = maxOrigins * 512;

/** Bytes of segments that are fetched for one transaction. Commits wait some milliseconds meanwhile. */
const batchBytes = 256 * 1024;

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

/** The operations with a JSON response that nodes call. */
type PeerOperation = 'heads' | 'root' | 'originRoot' | 'subtree' | 'proveConsistency' | 'vote' | 'holdings';

/** Sends requests to another node's HTTP API. `signal` and `limit` limit the time for all of them together. */
export class PeerClient {
  readonly #peer: Pick<Member, 'name' | 'http'>;
  readonly #access: PeerAccess;
  readonly #signal: AbortSignal;
  readonly #limit: TransferLimit | undefined;

  constructor(peer: Pick<Member, 'name' | 'http'>, access: PeerAccess, signal: AbortSignal, limit?: TransferLimit) {
    this.#peer = peer;
    this.#access = access;
    this.#signal = limit === undefined ? signal : AbortSignal.any([signal, limit.signal]);
    this.#limit = limit;
  }

  /**
   * Returns the peer's heads, with unverified signatures. Throws `UNAVAILABLE` or `UPSTREAM_FAILED` with the name of
   * the peer.
   */
  heads(): Promise<HeadsResponse> {
    return this.#require('heads', {}, 'returned no heads');
  }

  /** Returns the root, in hex, of the first `size` entries of `origin`. Returns undefined if the peer has fewer. */
  async rootAt(origin: string, size: number): Promise<string | undefined> {
    const body = await this.#call('originRoot', { id: origin, size });
    return body?.root;
  }

  /** Returns the root over all logs of the peer. */
  async root(): Promise<string> {
    return (await this.#require('root', {}, 'returned no root')).root;
  }

  /**
   * Returns the peer's unverified tree of `origin`. Its methods throw `UPSTREAM_FAILED` if the peer has fewer entries.
   */
  treeOf(origin: string): PeerTree {
    const require = <Name extends PeerOperation>(name: Name, request: RequestOf<Name>) =>
      this.#require(name, request, `has fewer entries of origin ${origin} than its head claims`);
    return {
      peaks: async (size) => {
        const { peaks = '' } = await require('originRoot', { id: origin, size, peaks: true });
        return hashesIn(peaks);
      },
      below: async ({ level, index }, depth) => {
        const body = await require('subtree', { id: origin, level, index, depth });
        if (!('below' in body)) throw this.#failed('returned one hash instead of those below it');
        return Uint8Array.fromBase64(body.below, { alphabet: 'base64url' });
      },
      consistency: async (from, to) => {
        const body = await require('proveConsistency', { id: origin, from, to });
        return body.path.map((hash) => Uint8Array.fromHex(hash));
      },
    };
  }

  /**
   * Returns the peer's segments that `since` does not cover, in order for each origin, as they arrive. The segments are
   * not verified. A slow reader slows down the peer. Throws `UNAVAILABLE` or `UPSTREAM_FAILED` with the name of the
   * peer, also after some segments.
   */
  async *segments({ since, origins, limitBytes }: SegmentsRequest): AsyncGenerator<readonly Uint8Array[], void> {
    const request = encodeRequest('segments', { since: encodeToken(since), origins, limitBytes });
    const response = await this.#request(request, ['cluster:read', 'messages:read']);
    if (response.status !== 200)
      throw this.#refused(operations.segments.path, response.status, await this.#bodyOf(response));
    const frames = new FrameDecoder();
    try {
      for await (const bytes of response.body) {
        this.#limit?.passed(bytes.length);
        yield frames.push(bytes);
      }
      frames.end();
    } catch (error) {
      throw error instanceof DecodeError
        ? this.#failed(`sent invalid segments: ${error.message}`)
        : this.#unreachable(error);
    }
  }

  /** Returns the peer's vote on claims to groups. Returns undefined if its work queues are off. */
  async vote(request: VoteCall): Promise<PeerVote | undefined> {
    const body = await this.#call('vote', { ...request, claims: [...request.claims] });
    return body && { ...body, vector: decodeToken(body.vector) };
  }

  /** A peer reports its time in the header `Date`, even if it rejects the request because the two clocks differ. */
  async statusPoll(): Promise<StatusPollResponse> {
    const response = await this.#request(encodeRequest('pruningState', {}), ['cluster:read']);
    const state = operations.pruningState.response.safeParse(await this.#bodyOf(response)).data;
    // The header is rounded down to seconds. Equal clocks must not look as if the peer's were behind.
    const wallMs = Date.parse(String(response.headers['date'])) + 999 || undefined;
    if (response.status === 404) return { wallMs, state: 'earlier-release' };
    return { wallMs, state: state ?? 'refused' };
  }

  /** Returns the segments of a log from the segment with entry `from` on, until they reach `batchBytes`. */
  async segmentsFrom(origin: string, from: number): Promise<Uint8Array[]> {
    const request = { since: new Map([[origin, from]]), origins: [origin], limitBytes: batchBytes };
    return (await Array.fromAsync(this.segments(request))).flat();
  }

  holdings(origin: string, from: number): Promise<Holdings> {
    return this.#require('holdings', { id: origin, from }, 'does not say which entries it has');
  }

  async #require<Name extends PeerOperation>(name: Name, input: RequestOf<Name>, ifAbsent: string) {
    const body = await this.#call(name, input);
    if (body === undefined) throw this.#failed(ifAbsent);
    return body;
  }

  /** Returns undefined if the status is 404. */
  async #call<Name extends PeerOperation>(name: Name, input: RequestOf<Name>): Promise<ResponseOf<Name> | undefined> {
    const request = encodeRequest(name, input);
    const response = await this.#request(request, ['cluster:read']);
    const body = await this.#bodyOf(response);
    // A comparison consists of many short responses, so each response is treated as progress.
    this.#limit?.passed(stepBytes);
    if (response.status === 404) return undefined;
    const parsed = operations[name].response.safeParse(body);
    if (response.status === 200 && parsed.success) return parsed.data as ResponseOf<Name>;
    throw this.#refused(request.path, response.status, body);
  }

  async #request({ path, ...request }: EncodedRequest, scopes: readonly Scope[]): Promise<StreamedResponse> {
    const { signer, subject, fetch } = this.#access;
    const headers = { [identityHeader]: signer.sign({ subject, scopes }), 'content-type': 'application/json' };
    try {
      return await fetch(new URL(path, this.#peer.http), { ...request, headers, signal: this.#signal });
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
    if (problem?.code === 'PRUNED') return problem;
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
