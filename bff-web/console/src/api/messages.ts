import type { DataOf } from './graphql.ts';

export type Message = NonNullable<DataOf<'message'>['message']>;
export type Topic = DataOf<'topics'>['topics']['edges'][number]['node'];

/** The argument `filter` of a page. Times are in ISO 8601. */
export interface MessageFilter {
  readonly author?: string;
  readonly key?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly from?: string;
  readonly until?: string;
}
