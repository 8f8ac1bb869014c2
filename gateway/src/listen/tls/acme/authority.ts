import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { retryAfterMs } from '@grapevine/shared/http-client/retry-after.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { release } from '@grapevine/shared/process/release.ts';
import type { Logger } from 'pino';
import { z } from 'zod';

/**
 * The longest `Retry-After` that is obeyed. The longest rate limits of Let's Encrypt span a week, so a longer wait is a
 * mistake.
 */
const longestWaitMs = 7 * 86_400_000;
/** Authorities respond within seconds. */
const responseMs = 30_000;
/** Enough for a problem document, but not for a whole page of a proxy. */
const maxReasonChars = 1_000;

const directorySchema = z.object({
  newNonce: z.url(),
  newAccount: z.url(),
  newOrder: z.url(),
  renewalInfo: z.url().optional(),
});
export type Directory = z.output<typeof directorySchema>;

export interface AuthorityPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Once this signal is aborted, no more requests are sent. */
  readonly signal: AbortSignal;
}

/** A successful response of the authority. */
export interface Reply {
  readonly text: string;
  readonly location: string | undefined;
  /** The wait that the response's `Retry-After` asks for. */
  readonly waitMs: number | undefined;
}

/** A response of the authority that is not successful. */
export class Refusal extends Error {
  readonly status: number;
  readonly waitMs: number | undefined;
  /** Whether the same request may succeed later, or with a new nonce (RFC 8555 section 6.5). */
  readonly isTemporary: boolean;

  constructor({ url, status }: Response, { text, waitMs }: Reply) {
    super(`${url} returns ${status}: ${text.replaceAll(/\s+/g, ' ').slice(0, maxReasonChars)}`);
    this.status = status;
    this.waitMs = waitMs;
    this.isTemporary = status >= 500 || waitMs !== undefined || text.includes('urn:ietf:params:acme:error:badNonce');
  }
}

/** Throws `Refusal` unless the response is successful. */
export async function replyOf(response: Response, clock: Clock): Promise<Reply> {
  const reply = {
    text: await response.text(),
    location: response.headers.get('location') ?? undefined,
    waitMs: retryAfterMs(response.headers.get('retry-after') ?? undefined, clock.wallMs(), longestWaitMs),
  };
  if (!response.ok) throw new Refusal(response, reply);
  return reply;
}

export function decode<Schema extends z.ZodType>(schema: Schema, { text }: Reply): z.output<Schema> {
  return parseInput(schema, JSON.parse(text), 'the response of the authority');
}

/**
 * Sends a request, which ends with the signal or after a timeout. The request names this program in `User-Agent` (RFC
 * 8555 section 6.1).
 */
export function send(url: string, request: RequestInit, { signal }: AuthorityPorts): Promise<Response> {
  const headers = new Headers(request.headers);
  headers.set('user-agent', `Grapevine/${release().version} node`);
  return fetch(url, { ...request, headers, signal: AbortSignal.any([signal, AbortSignal.timeout(responseMs)]) });
}

/** Reads a resource that needs no account. */
export async function get(url: string, ports: AuthorityPorts): Promise<Reply> {
  return replyOf(await send(url, {}, ports), ports.clock);
}

export async function readDirectory(url: string, ports: AuthorityPorts): Promise<Directory> {
  return decode(directorySchema, await get(url, ports));
}
