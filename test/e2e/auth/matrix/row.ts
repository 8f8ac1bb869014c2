import type { Grapevine } from '@grapevine/client/connect.ts';
import type { OperationName } from '@grapevine/shared/contracts/operations.ts';
import type { Api, Values } from '../../messaging/ways/way.ts';
import type { Outcome, Rights } from './rights.ts';

/** The quotas of an end user that a call can use: stored bytes, bytes of responses, and open subscriptions. */
export type Charge = 'stored' | 'read' | 'subscription';

/** One thing that callers ask for, with the model's rule for it. */
export interface Row {
  readonly name: string;
  /** The operations of the nodes that it calls. */
  readonly operations: readonly OperationName[];
  /** The entries of each API that ask for it, separated by commas. */
  readonly entries: Partial<Record<Api, string>>;
  /** What a caller gets in the scene called `name`. */
  readonly expected: (may: Rights, name: string) => Outcome;
  readonly charges?: readonly Charge[];
  /** How many of its calls run at the same time. Default: 4. */
  readonly width?: number;
  readonly prepare: (stage: Stage) => Promise<Scene> | Scene;
}

/** What a row prepares its scene with. */
export interface Stage {
  /** A new name for a topic and a group. */
  readonly name: string;
  /** The principal of all callers in this scene. */
  readonly subject: string;
  /** A text for messages and results that only this scene has. */
  readonly secret: string;
  /** The origin of the node. */
  readonly origin: string;
  /** A client of another principal, with all scopes. */
  readonly operator: Grapevine;
  /** Calls an entry, such as `REST setSchema`, with all scopes, and returns the response. Throws for an error. */
  call<Response>(entry: string, values: Values, subject?: string): Promise<Response>;
}

export interface Scene {
  readonly values: Values;
  /** A text that the response contains if the call is allowed, and otherwise must not contain. */
  readonly shows?: string;
  /** The text of the last event that a stream will get. */
  readonly until?: string;
  /** Whether the call has had its effect. */
  readonly isDone?: () => Promise<boolean>;
}
