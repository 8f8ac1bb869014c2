import { documents } from '../documents/documents.ts';
import type { Api, CallOptions } from '../transport/api.ts';

/** Where counting starts: at one of the two positions, or with the oldest message. */
export interface CountOptions {
  /** The `endCursor` of a page. */
  readonly after?: string | undefined;
  /** The `consistencyToken` of a subscription's message, or of a page. */
  readonly since?: string | undefined;
  readonly signal?: AbortSignal;
}

export interface MessageCount {
  /** At most 1,000. */
  readonly count: number;
  /** False if the node stopped counting, so that there can be more. */
  readonly exact: boolean;
}

interface CountVariables extends Omit<CountOptions, 'signal'> {
  readonly topic: string;
  readonly consistencyToken: string | undefined;
}

export async function readCount(api: Api, variables: CountVariables, options: CallOptions): Promise<MessageCount> {
  const data = await api.graphql<{ messageCount: MessageCount }>(documents.count, variables, options);
  return data.messageCount;
}
