import type { PublishRequest } from '@grapevine/shared/contracts/node-api.ts';
import {
  type PublishBatchResponse,
  type PublishInBatch,
  publishBatchSchema,
} from '@grapevine/shared/contracts/publish-batch.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import type { NodeService } from '../node-service.ts';
import { allowedPublish } from './publish-request.ts';
import { type BatchRoute, type Outcome, type RequestBatchOptions, type Run, respondToEach } from './request-batch.ts';

export interface PublishBatchOptions extends RequestBatchOptions {
  readonly service: NodeService;
}

/** Publishes for several callers. BFFs combine publishes that arrive at the same time, because one request for each costs more than storing it. */
export async function publishForEach(options: PublishBatchOptions, body: unknown): Promise<PublishBatchResponse> {
  const { publishes } = parseInput(publishBatchSchema, body, 'request');
  const route: BatchRoute<PublishInBatch, PublishRequest> = {
    path: '/v1/messages',
    decode: (identity, { request }) => allowedPublish(identity, request),
    canJoin,
    serve: ({ subject }, run) => publishAll(options.service, subject, run),
  };
  return { responses: await respondToEach(options, route, publishes) };
}

/** A message with an idempotency key may wait for another one, and share its failure. */
function canJoin([first]: Run<PublishRequest>, next: PublishRequest): boolean {
  return first.acks === next.acks && first.timeoutMs === next.timeoutMs && !hasKeys(first) && !hasKeys(next);
}

function hasKeys({ messages }: PublishRequest): boolean {
  return messages.some(({ idempotencyKey }) => idempotencyKey !== undefined);
}

/** Never rejects. */
async function publishAll(service: NodeService, author: string, run: Run<PublishRequest>): Promise<Outcome[]> {
  const [{ acks, timeoutMs }] = run;
  const messages: PublishRequest['messages'] = [];
  for (const request of run) messages.push(...request.messages);
  try {
    const { acknowledged, results, token } = await service.publish(author, { messages, acks, timeoutMs });
    let end = 0;
    return run.map(({ messages: { length } }) => {
      end += length;
      return { status: acknowledged ? 201 : 202, body: { results: results.slice(end - length, end), token } };
    });
  } catch (thrown) {
    const index = thrown instanceof GrapevineError ? thrown.extensions?.['message'] : undefined;
    const isOfOne = thrown instanceof GrapevineError && typeof index === 'number';
    return isOfOne ? publishOthers(service, author, run, thrown, index) : run.map(() => ({ thrown }));
  }
}

/** The message with this `index` in the run was rejected, so nothing was stored. The other requests must not fail because of it. */
async function publishOthers(
  service: NodeService,
  author: string,
  run: Run<PublishRequest>,
  { code, message: detail, extensions }: GrapevineError,
  index: number,
): Promise<Outcome[]> {
  let start = 0;
  const outcomes = run.map(async (request): Promise<Outcome[]> => {
    const message = index - start;
    start += request.messages.length;
    if (message < 0 || index >= start) return publishAll(service, author, [request]);
    return [{ thrown: new GrapevineError(code, detail, { extensions: { ...extensions, message } }) }];
  });
  return (await Promise.all(outcomes)).flat();
}
