import type { Api } from '../../messaging/ways/way.ts';

/** The type of an argument, in the terms that OpenAPI, GraphQL and protobuf have in common. */
export type Shape =
  | { readonly type: 'number' | 'flag' | 'text' }
  /** Has one value in all calls, such as a member of an enumeration. */
  | { readonly type: 'fixed'; readonly value: unknown }
  | { readonly type: 'list' | 'map'; readonly item: Shape }
  | { readonly type: 'object'; readonly fields: readonly Field[] };

export interface Field {
  readonly name: string;
  readonly shape: Shape;
  readonly isRequired: boolean;
}

/** An endpoint, a field of GraphQL or a method, as its schema describes it. */
export interface Operation {
  readonly api: Api;
  /** The name of its entry in the way of its API. */
  readonly entry: string;
  /** Whether a call stays open after its first event. */
  readonly isStream: boolean;
  /** Whether a call can repeat the operation under aliases, which then run concurrently. */
  readonly takesAliases?: boolean;
  readonly fields: readonly Field[];
}

/** The value of all dates: before every message, so that a replay covers everything. */
export const earlyDate: Shape = { type: 'fixed', value: '2020-01-01T00:00:00Z' };
