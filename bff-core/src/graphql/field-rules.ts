import type { Scope } from '@grapevine/shared/contracts/scopes.ts';

/** Extensions of a field, which are checked before execution. */
export interface FieldRules {
  /** The required scope, or several scopes of which one is enough. Every root field has a scope. */
  readonly scope?: Scope | readonly Scope[];
  /** Cost of the field without its children. Default: 1. */
  readonly cost?: number;
  /**
   * Number of items by which the cost of the children is multiplied. Page fields use the page size in their arguments
   * instead.
   */
  readonly items?: number;
  /** The argument with the page size, or with a list of the items. Default: `first` or `last`, if there is `first`. */
  readonly sizeArgument?: string;
  /** Cost of each item without its children. Default: 0. */
  readonly itemCost?: number;
  /** Additional costs of arguments, by their names. Such a cost applies only if the document passes the argument. */
  readonly argumentCosts?: Readonly<Record<string, number>>;
  /**
   * Whether the field's value depends only on the topics whose pages the operation reads, so that the value stays the
   * same until one of these topics changes. Default: true for fields below the root, which return a part of their
   * parent, and false for root fields. A root field may set this rule only if its scope is `messages:read`, because
   * cached responses are shared by callers that may read the same topics.
   */
  readonly standsWithTopics?: boolean;
  /** Whether a mutation may be sent over a WebSocket, where the gateway's limits for requests do not apply. */
  readonly overSocket?: boolean;
}
