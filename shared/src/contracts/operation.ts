/** What an entry of the table in `operations.ts` says, and the types that follow from it. */
import type { z } from 'zod';
import type { ErrorCode } from '../errors/catalogue.ts';
import type { Scope } from './scopes.ts';

/**
 * Which node gets a call. If that node fails, the call continues at another node as far as `repeatable` allows.
 * - `any`: the less loaded of two live nodes.
 * - `named`: only the node that the caller names.
 * - `lastWriter`: the node that has just accepted a write of this process to the topic, so that clients see what they
 *   wrote.
 * - `withData`: more nodes after `NOT_FOUND`, because the first node may not have received the data yet.
 * - `lastWriterWithData`: first like `lastWriter`, and then like `withData`.
 * - `withQueues`: a node that has work queues.
 * - `owner`: the owner of the group, or of the group that has the name of the message's topic.
 */
type NodeChoice = 'any' | 'named' | 'lastWriter' | 'withData' | 'lastWriterWithData' | 'withQueues' | 'owner';

interface Resource {
  /** A pattern of Express. It is also the label `route` of metrics. */
  readonly path: string;
  /**
   * The caller needs this scope, or one of these, for at least one topic or group. Handlers check the topics and
   * groups.
   */
  readonly scope: Scope | readonly Scope[] | 'perItem';
  /** For each parameter of the path, a function that returns its value or throws a `GrapevineError`. */
  readonly params?: Readonly<Record<string, (segment: string) => string>>;
  readonly query?: z.ZodObject;
  /** The JSON of a successful response. Streams have no such schema. */
  readonly response?: z.ZodType;
  readonly node: NodeChoice;
}

/** Reads can always be repeated. */
interface Read extends Resource {
  readonly method: 'GET';
}

export interface Command extends Resource {
  readonly method: 'POST';
  readonly body: z.ZodType;
  /** The code for an invalid body, if it is not always `INVALID_ARGUMENT`. */
  readonly invalidBody?: (issues: readonly z.core.$ZodIssue[]) => ErrorCode;
  /** Largest body. `ofMessages`: the limit follows from the largest message that the node accepts. */
  readonly maxBytes: number | 'ofMessages';
  /**
   * Whether a call may be sent again if its outcome is unknown.
   * - `withKeys`: if every message has an idempotency key.
   * - `afterFailure`: yes, but not while the first attempt may still take effect at a node that has only paused.
   */
  readonly repeatable: boolean | 'withKeys' | 'afterFailure';
  /**
   * Marks a command that would undo later commands if it came late. A node drops such a command if its caller has given
   * up.
   */
  readonly overwrites?: true;
  /**
   * Marks a read whose request does not fit into a URL. Such a read is charged to the quotas of an end user like a GET.
   */
  readonly onlyReads?: true;
  /**
   * The node may delay its response: for the `acks` within `timeoutMs`, for jobs or other news within `waitMs`, or for
   * this many milliseconds.
   */
  readonly waits?: 'forAcks' | 'forJobs' | 'forNews' | number;
}

export type Operation = Read | Command;

type Params<Of> = Of extends { readonly params: infer Decoders }
  ? { readonly [Name in keyof Decoders]: string }
  : unknown;
type Input<Of, Part extends string> =
  Of extends Record<Part, infer Schema extends z.ZodType> ? z.input<Schema> : unknown;
type Output<Of, Part extends string> =
  Of extends Record<Part, infer Schema extends z.ZodType> ? z.output<Schema> : unknown;

/** Callers give the values of a query instead of their texts, and may leave out parameters with a default. */
type QueryValues<Texts, Values> = {
  readonly [Name in keyof Texts]: Readonly<Values[Name & keyof Values]> | (Texts[Name] & undefined);
};

/** A request as a caller gives it: the parameters of path and query, and the members of the body. */
export type SentRequest<Of> = Params<Of> & QueryValues<Input<Of, 'query'>, Output<Of, 'query'>> & Input<Of, 'body'>;
/** A request as its handler gets it: decoded, and with defaults. */
export type DecodedRequest<Of> = Params<Of> & Output<Of, 'query'> & Output<Of, 'body'>;
export type SentResponse<Of> = Of extends { readonly response: z.ZodType } ? Input<Of, 'response'> : never;
export type DecodedResponse<Of> = Output<Of, 'response'>;
