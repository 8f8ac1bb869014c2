import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { catalogue, type ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import type { Router } from 'express';
import { z } from 'zod';
import { tokenJoiner } from '../consistency-header.ts';
import { type OutboxItem, outboxBodySchema, outboxItemSchema, publishQuerySchema } from '../contract/requests.ts';
import { outboxResultSchema, type outboxSchema } from '../contract/responses.ts';
import type { Context } from '../resolvers.ts';
import { type ResourcePorts, serveResource } from '../resource.ts';
import { run, storedDocument } from '../stored-documents.ts';

const publishedBatchSchema = z.object({
  results: z.array(outboxResultSchema.options[0].omit({ idempotencyKey: true })),
  token: z.string(),
});
const outbox = storedDocument('outbox', z.object({ publishAll: publishedBatchSchema }));

type WriteConcern = z.output<typeof publishQuerySchema>;
type Result = z.output<typeof outboxResultSchema>;

/** A valid item of the request, or the result for an invalid one. */
type Slot = { readonly item: OutboxItem } | { readonly rejected: Result };

/**
 * `POST /outbox?acks=&timeoutMs=&requireAcks=` `{"items": [{topic, body, idempotencyKey, …}]}`: messages that were written offline, oldest first. Each invalid
 * item gets its own error. The others are accepted together and in order, so that the messages of one device keep their order. The
 * request can be retried: messages that are already stored get the same result.
 */
export function serveOutbox(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/outbox', ports, {
    post: {
      scope: 'messages:write',
      async handle(request, response, context) {
        const concern = parseInput(publishQuerySchema, request.query, 'query');
        const joined = tokenJoiner(request);
        const { items } = parseInput(outboxBodySchema, await ports.readJson(request, response), 'request');
        const { results, token: written } = await deliver(items.map(slotOf), concern, context);
        const token = written === undefined ? undefined : joined(written);
        if (token !== undefined) response.set(consistencyHeader, token);
        response.json({ results, token } satisfies z.output<typeof outboxSchema>);
      },
    },
  });
}

function slotOf(input: unknown, index: number): Slot {
  try {
    return { item: parseInput(outboxItemSchema, input, `items.${index}`, codeOf) };
  } catch (error) {
    return { rejected: errorResult(keyOf(input), error) };
  }
}

/** An invalid topic name has its own code, as in a publish. */
function codeOf(issues: readonly z.core.$ZodIssue[]): ErrorCode {
  return issues.every(({ path: [field] }) => field === 'topic') ? 'INVALID_TOPIC' : 'INVALID_ARGUMENT';
}

/**
 * Publishes all valid items in one batch, so that one origin stores them in order. If a node rejects the batch because of one message, that
 * message gets the error, and the others are published again. Throws if the cluster accepts no messages; the client can then retry the whole
 * request.
 */
async function deliver(
  slots: readonly Slot[],
  concern: WriteConcern,
  context: Context,
): Promise<z.output<typeof outboxSchema>> {
  const results = slots.map((slot) => ('rejected' in slot ? slot.rejected : undefined));
  let open = slots.flatMap((slot, place) => ('item' in slot ? [{ ...slot, place }] : []));
  let token: string | undefined;
  while (open.length > 0) {
    try {
      const messages = open.map(({ item }) => item);
      const { publishAll } = await run(outbox, { messages, ...concern }, context);
      for (const [i, { item, place }] of open.entries()) {
        const published = publishAll.results[i];
        if (published !== undefined) results[place] = { idempotencyKey: item.idempotencyKey, ...published };
      }
      token = publishAll.token;
      open = [];
    } catch (error) {
      const rejected = open[rejectedIndexOf(error) ?? -1];
      if (rejected === undefined) throw error;
      results[rejected.place] = errorResult(rejected.item.idempotencyKey, error);
      open = open.filter((slot) => slot !== rejected);
    }
  }
  return { results: results.filter((result) => result !== undefined), ...(token === undefined ? {} : { token }) };
}

/** Returns the index of the message because of which a node rejected a batch; undefined for other errors. */
function rejectedIndexOf(error: unknown): number | undefined {
  if (!(error instanceof GrapevineError)) return undefined;
  const parsed = z.object({ message: z.int().min(0) }).safeParse(error.extensions);
  return parsed.success ? parsed.data.message : undefined;
}

function errorResult(idempotencyKey: string | undefined, error: unknown): Result {
  if (!(error instanceof GrapevineError)) throw error;
  const { title, retryable } = catalogue[error.code];
  const details = { code: error.code, title, detail: error.message, retryable };
  return { ...(idempotencyKey === undefined ? {} : { idempotencyKey }), error: details };
}

/** Returns the key of an invalid item, if it has one, so that the client can recognize the item. */
function keyOf(input: unknown): string | undefined {
  const parsed = z.object({ idempotencyKey: z.string().max(128) }).safeParse(input);
  return parsed.success ? parsed.data.idempotencyKey : undefined;
}
