import { type Draft, type MessageData, messageDataOf, type ServiceMessage } from './message.ts';
import type { ServiceCall } from './service-api.ts';

/** What publishing returns, in both APIs. */
export interface PublishData {
  readonly publish: {
    readonly message: { readonly id: string };
    readonly heldBy: number;
    readonly consistencyToken: string;
  };
}

/** A page, in both APIs. */
export interface PageData {
  readonly messages: {
    readonly edges: readonly { readonly node: MessageData }[];
    readonly pageInfo: {
      readonly hasNextPage: boolean;
      readonly hasPreviousPage: boolean;
      readonly startCursor: string | null;
      readonly endCursor: string | null;
    };
    readonly consistencyToken: string;
  };
}

export interface PageVariables {
  readonly topic: string;
  readonly first?: number | undefined;
  readonly after?: string | undefined;
  readonly last?: number | undefined;
  readonly before?: string | undefined;
  readonly consistencyToken: string | undefined;
}

/** How many nodes a publish waits for, as all APIs name it. */
export interface Copies {
  readonly acks?: number;
  readonly requireAcks?: true;
}

/** Returns the call that publishes a message; undefined if only GraphQL can. */
export function publishCall({ acks, requireAcks, ...message }: Draft & Copies): ServiceCall<PublishData> | undefined {
  const { body: _, ...others } = message;
  if (hasDefault({ ...others, acks })) return undefined;
  return {
    method: 'Publish',
    request: { message, acks, requireAcks },
    dataOf: (response) => {
      type Response = { published: { id: string; heldBy: number; consistencyToken: string } };
      const { id, heldBy, consistencyToken } = (response as Response).published;
      return { publish: { message: { id }, heldBy, consistencyToken } };
    },
  };
}

/** Returns the call that reads a page; undefined if only GraphQL can. */
export function pageCall(
  { first, after, last, before, ...request }: PageVariables,
  newestPerKey: boolean,
): ServiceCall<PageData> | undefined {
  const isBackward = last !== undefined;
  // Here, the cursor decides about the direction.
  const others = isBackward ? [first, after] : [before];
  if (others.some((one) => one !== undefined) || hasDefault({ first, after, last, before })) return undefined;
  return {
    method: 'List',
    request: {
      ...request,
      ...(isBackward ? { limit: last, before: before ?? 'end' } : { limit: first, after }),
      // Earlier releases do not know it.
      ...(newestPerKey ? { newestPerKey } : {}),
    },
    dataOf: (response) => {
      const page = response as ListResponse;
      if (page.endCursor === undefined) throw new TypeError('The response lacks the cursors of the page.');
      const pageInfo = {
        hasNextPage: page.hasNext,
        hasPreviousPage: page.hasPrevious,
        startCursor: page.startCursor || null,
        endCursor: page.endCursor || null,
      };
      const edges = page.messages.map((message) => ({ node: messageDataOf(message) }));
      return { messages: { edges, pageInfo, consistencyToken: page.consistencyToken } };
    },
  };
}

interface ListResponse {
  readonly messages: readonly ServiceMessage[];
  readonly startCursor: string;
  /** Servers of earlier releases do not send it. */
  readonly endCursor: string | undefined;
  readonly hasPrevious: boolean;
  readonly hasNext: boolean;
  readonly consistencyToken: string;
}

/** Protobuf cannot tell these values from absent ones, whereas GraphQL rejects some of them. */
function hasDefault(values: object): boolean {
  return Object.values(values).some((value) => value === '' || value === 0);
}
