import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { refusalsIn, refusedMessages } from '@grapevine/bff-core/cluster-client/refused-messages.ts';
import { points, type Spend } from '@grapevine/bff-core/quotas/parsing-points.ts';
import { atomicHeader, consistencyHeader, inOrderHeader } from '@grapevine/shared/contracts/headers.ts';
import { expected } from '@grapevine/shared/contracts/input/expected.ts';
import { hashSchema, originSchema, tokenSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { draftSchema } from '@grapevine/shared/contracts/messages/message.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { catalogue, type ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { z } from 'zod';
import { earlierToken, tokenJoiner } from '../contract/consistency-header.ts';
import { publishErrors } from '../contract/errors.ts';
import { flagSchema, publishQuerySchema } from '../contract/requests.ts';
import { idMayChange, size } from '../contract/responses.ts';
import { endpoint, type Parameter } from '../endpoint.ts';

/** Messages in one outbox: few enough for one commit, and for a phone to send all of them again. */
export const maxOutboxItems = 100;

/**
 * How often one request waits, for up to a second, for an end user's quota. In the worst case, a node refuses one item
 * of each batch, and the remaining items are sent again. That is charged as 100 + 99 + … + 1 = 5,050 messages, for
 * which the default quota needs two waits.
 */
const maxQuotaWaits = 4;

/**
 * The body of an outbox. Each item is validated separately, so that an invalid item does not affect the other items.
 */
const outboxBodySchema = z.strictObject({
  items: z.custom<readonly unknown[]>(
    (value) => Array.isArray(value) && value.length >= 1 && value.length <= maxOutboxItems,
    expected(`1 to ${maxOutboxItems} items`),
  ),
});
const outboxItemSchema = draftSchema.required({ idempotencyKey: true });

const flagHeaderSchema = flagSchema.default(false);
const inOrderParameter: Parameter = {
  name: 'Grapevine-In-Order',
  in: 'header',
  schema: flagHeaderSchema,
  description: 'With `true`, all items after one that gets QUEUE_FULL get this error too, so that none overtakes it.',
};
const atomicParameter: Parameter = {
  name: 'Grapevine-Atomic',
  in: 'header',
  schema: flagHeaderSchema,
  description: 'With `true`, no item is stored if one is refused. The others get its error too.',
};

/** The stored message of an item. */
const acceptedSchema = z.object({
  id: hashSchema,
  origin: originSchema,
  seq: size,
  heldBy: z.int().min(1),
  /** True if an earlier request had already stored the message. */
  duplicate: z.boolean(),
  idMayChange,
});

const itemErrorSchema = z.object({
  code: z.string(),
  title: z.string(),
  detail: z.string(),
  /** Whether a retry can succeed. If not, the item must be changed or dropped. */
  retryable: z.boolean(),
  /** Seconds to wait before a retry. */
  retryAfter: z.int().optional(),
});

/**
 * The result of one item. It is not a union, because openapi-generator would make a Kotlin class that requires the
 * fields of both sides.
 */
const outboxResultSchema = z
  .object({
    /** Absent if the item has no valid key. */
    idempotencyKey: z.string().optional(),
    ...acceptedSchema.partial().shape,
    error: itemErrorSchema.optional(),
  })
  .describe('Has either `error`, or all other fields.');

/** One result for each item, in the same order. */
export const outboxSchema = z.object({
  results: z.array(outboxResultSchema),
  /** Covers all accepted messages; absent if there are none. */
  token: tokenSchema.optional(),
});

type Result = z.output<typeof outboxResultSchema>;

/** A valid item of the request, or the result for an invalid item. */
type Slot = { readonly item: z.output<typeof outboxItemSchema> } | { readonly rejected: Result };

export const outboxEndpoints = [
  endpoint({
    method: 'post',
    path: '/outbox',
    id: 'sendOutbox',
    tag: 'offline',
    summary: 'Send messages written offline',
    description: `Up to ${maxOutboxItems} messages, oldest first. The response has one result per item, in the same order. Valid items are accepted together and in order. If the response is lost or the whole request fails with a retryable error, the items may be stored: send the same request again. After 413, send fewer items at once.`,
    scope: operations.publish.scope,
    parameters: [earlierToken, inOrderParameter, atomicParameter],
    query: publishQuerySchema,
    body: {
      name: 'Outbox',
      of: outboxBodySchema,
      documented: z.strictObject({ items: z.array(outboxItemSchema).min(1).max(maxOutboxItems) }),
      example: { items: [{ topic: 'orders/eu', body: '2 more', idempotencyKey: 'order-17' }] },
    },
    responses: [
      {
        status: 200,
        description: 'One result for each item. The token and the header are absent if no item was accepted.',
        schema: { name: 'OutboxResults', of: outboxSchema },
        headers: ['Grapevine-Consistency'],
        optional: ['Grapevine-Consistency'],
      },
    ],
    errors: [...publishErrors, 'INVALID_CURSOR', 'TOO_FEW_COPIES'],
    async handle({ request, caller, query, body }, { cluster, quotas }) {
      const joined = tokenJoiner(request);
      const isSet = (name: string): boolean => parseInput(flagHeaderSchema, request.headers[name], name);
      const mode = { isInOrder: isSet(inOrderHeader), isAtomic: isSet(atomicHeader) };
      const slots = await quotas.parse(caller.identity, (spend) => body.items.map((item) => slotOf(item, spend)));
      const { results, token: written } = await deliver(cluster, caller, slots, query, mode);
      if (written === undefined) return { body: { results } };
      const token = joined(written);
      return { headers: { [consistencyHeader]: token }, body: { results, token } };
    },
  }),
];

/**
 * An error does not name the item's position: the order of the results shows the position, and callers of the library
 * never see the requests.
 */
function slotOf(input: unknown, spend: Spend): Slot {
  try {
    return { item: parseInput(outboxItemSchema, input, 'message', codeOf) };
  } catch (error) {
    spend?.(points.invalidItem);
    return { rejected: errorResult(keyOf(input), error) };
  }
}

/** An invalid topic name has its own code, as in a publish. */
function codeOf(issues: readonly z.core.$ZodIssue[]): ErrorCode {
  return issues.every(({ path: [field] }) => field === 'topic') ? 'INVALID_TOPIC' : 'INVALID_ARGUMENT';
}

/**
 * Publishes all valid items in one batch, so that one origin stores them in order. If a node rejects the batch because
 * of some messages, these messages get the error, and the other messages are published again. Throws if the cluster
 * accepts no messages; the client can then retry the whole request.
 *
 * Each additional batch is charged to an end user's quota. If the quota runs out, a retry of the whole request would
 * end at the same point. So the remaining items wait briefly, or get `RATE_LIMITED` as their result.
 */
async function deliver(
  cluster: ClusterClient,
  caller: Caller,
  slots: readonly Slot[],
  concern: z.output<typeof publishQuerySchema>,
  { isInOrder, isAtomic }: { readonly isInOrder: boolean; readonly isAtomic: boolean },
): Promise<z.output<typeof outboxSchema>> {
  const results = slots.map((slot) => ('rejected' in slot ? slot.rejected : undefined));
  let open = slots.flatMap((slot, place) => ('item' in slot ? [{ ...slot, place }] : []));
  const validItems = open.length;
  let quotaWaits = 0;
  let token: string | undefined;
  while (open.length > 0) {
    const refused = isAtomic ? results.find((result) => result !== undefined && 'error' in result) : undefined;
    if (refused !== undefined) {
      for (const { place, item } of open) results[place] = { ...refused, idempotencyKey: item.idempotencyKey };
      break;
    }
    try {
      const messages = open.map(({ item }) => item);
      const outcome = await cluster.publish(caller, { messages, ...concern });
      for (const [i, { item, place }] of open.entries()) {
        const published = outcome.results[i];
        if (published === undefined) continue;
        const { id, origin, seq, heldBy, duplicate, idMayChange } = published;
        results[place] = { idempotencyKey: item.idempotencyKey, id, origin, seq, heldBy, duplicate, idMayChange };
      }
      token = outcome.token;
      open = [];
    } catch (error) {
      if (!(error instanceof GrapevineError)) throw error;
      const { code, retryAfterSeconds = 1 } = error;
      const hasUsedUpQuota = code === 'RATE_LIMITED' && open.length < validItems;
      if (hasUsedUpQuota && retryAfterSeconds <= 1 && quotaWaits++ < maxQuotaWaits) {
        await pause(retryAfterSeconds * 1_000, undefined);
        continue;
      }
      for (const refusal of isAtomic ? [error] : refusalsIn(error)) {
        const named = hasUsedUpQuota ? [...open.keys()] : refusedMessages(refusal);
        const holdsUpLater = isInOrder && code === 'QUEUE_FULL';
        const rejected = holdsUpLater ? open.slice(Math.min(...named)) : named.flatMap((index) => open[index] ?? []);
        if (rejected.length === 0) throw error;
        for (const { place, item } of rejected) results[place] = errorResult(item.idempotencyKey, refusal);
      }
      open = open.filter(({ place }) => results[place] === undefined);
    }
  }
  return { results: results.filter((result) => result !== undefined), token };
}

function errorResult(idempotencyKey: string | undefined, error: unknown): Result {
  if (!(error instanceof GrapevineError)) throw error;
  const { title, retryable } = catalogue[error.code];
  const details = { code: error.code, title, detail: error.message, retryable, retryAfter: error.retryAfterSeconds };
  return { idempotencyKey, error: details };
}

/** Without the pipe, zod would also compare the `length` of an object, which can throw. */
const keyedSchema = z.object({ idempotencyKey: z.string().pipe(z.string().max(128)) });

/** Returns the key of an invalid item, if it has one, so that the client can recognize the item. */
function keyOf(input: unknown): string | undefined {
  return keyedSchema.safeParse(input).data?.idempotencyKey;
}
