import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Caller } from '../cluster-client/caller.ts';
import type { ResultType } from './accepted-types.ts';

/** What the HTTP request or the WebSocket contributes to the context of an operation. */
export interface Transport {
  /** The verified caller; its `signal` is aborted when the client disconnects. */
  readonly caller: Caller;
  /** Whether the client can receive the results of a subscription. */
  readonly hasStreams: boolean;
  /** Consistency token for all reads of the operation that have no token of their own. */
  readonly consistency: string | undefined;
  /** Called with the cost of an operation before it is executed; not called for rejected operations. */
  readonly reportCost: (cost: number) => void;
  /** Called with tokens that cover everything that was written or read, and everything that `consistency` covers. */
  readonly reportToken: (token: string) => void;
}

export interface HttpTransport extends Transport {
  readonly resultType: ResultType;
  /** Whether the client wants only the headers. */
  readonly isHead: boolean;
}

/** What Yoga's plugins know about an HTTP request. */
export interface HttpContext {
  readonly req: IncomingMessage;
  readonly res: ServerResponse;
  readonly transport: HttpTransport;
}
