import {
  type PublishBatchResponse,
  type PublishInBatch,
  publishBatchSchema,
} from '@grapevine/shared/contracts/publish-batch.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import type { NodeService } from '../node-service.ts';
import { publishFor } from './publish-request.ts';
import { type BatchRoute, type RequestBatchOptions, respondToEach } from './request-batch.ts';

export interface PublishBatchOptions extends RequestBatchOptions {
  readonly service: NodeService;
}

/** Publishes for several callers. Each publish has its own outcome, but they reach the writer together, and share its segments. */
export async function publishForEach(options: PublishBatchOptions, body: unknown): Promise<PublishBatchResponse> {
  const { publishes } = parseInput(publishBatchSchema, body, 'request');
  const route: BatchRoute<PublishInBatch, unknown> = {
    path: '/v1/messages',
    decode: (_identity, { request }) => request,
    canJoin: () => false,
    serve: async (identity, [request]) => [await publishFor(identity, request, options.service)],
  };
  return { responses: await respondToEach(options, route, publishes) };
}
