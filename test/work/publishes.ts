/** Outboxes whose items a node refuses, and bodies that it checks against a schema. */
import { publishRequestSchema } from '@grapevine/shared/contracts/messages/publish.ts';
import { errorFromProblem, problemOf } from '@grapevine/shared/contracts/problem.ts';
import { toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { maxOutboxItems, outboxEndpoints } from '../../bff-mobile/src/routes/outbox.ts';
import { publishHandlers } from '../../cluster-node/src/api/messages/publish-handlers.ts';
import { compile } from '../../cluster-node/src/message-schemas/compiler.ts';
import { listOf } from './attempt.ts';
import type { WorstInput } from './worst-input.ts';

/** A node's handler, behind the errors as they reach a BFF. Nothing is stored, because every item is refused. */
const node = publishHandlers({} as never, {} as never);
const cluster = {
  async publish({ identity }: { readonly identity: Identity }, order: object): Promise<unknown> {
    try {
      return await node.publish(publishRequestSchema.parse(order), { identity } as never);
    } catch (error) {
      throw errorFromProblem(problemOf(toGrapevineError(error)));
    }
  },
};

const quotas = { parse: (_identity: Identity, work: () => unknown) => work() };

function outbox(what: string, scopes: Identity['scopes'], fieldsOf: (index: number) => object): WorstInput {
  const prepare = (count: number) => {
    const items = listOf(count, (i) => ({ topic: 'a', body: '', idempotencyKey: `k${i}`, ...fieldsOf(i) }));
    const caller = { identity: { subject: 'eve', scopes } };
    const call = { request: { headers: {} }, caller, query: {}, body: { items } };
    return () => outboxEndpoints[0]?.handle(call as never, { cluster, quotas } as never);
  };
  return { what: `an outbox ${what}`, size: maxOutboxItems, prepare };
}

function checked(what: string, schema: object, size: number, bodyOf: (size: number) => unknown): WorstInput {
  const prepare = (count: number) => {
    const [validator, body] = [compile(schema), bodyOf(count)];
    return () => validator(body);
  };
  return { what, size, prepare };
}

const never = { headers: { 'grapevine-cron': '0 0 31 2 *' } };
const twice = { type: 'array', items: { $ref: '#' } };

export const publishes: readonly WorstInput[] = [
  outbox('of invalid items', ['messages:post:a'], () => ({ topic: 1 })),
  outbox('for forbidden topics', ['messages:post:a'], (i) => ({ topic: `b${i}` })),
  outbox('with the keys of others', ['messages:post:a'], (i) => ({ key: `~ada~${i}` })),
  outbox('with cron jobs of an end user', ['messages:post:a'], () => never),
  outbox('with invalid cron jobs of a service', ['messages:write'], () => never),
  checked('many items that must be unique', { uniqueItems: true }, 20_000, (count) => listOf(count, (i) => ({ a: i }))),
  checked(
    'a long text for a pattern that backtracks',
    { pattern: '^(a+)+$' },
    250_000,
    (count) => `${'a'.repeat(count)}!`,
  ),
  checked(
    'many members for patterns',
    { patternProperties: { '^k': true }, unevaluatedProperties: false },
    20_000,
    (count) => Object.fromEntries(listOf(count, (i) => [`k${i}`, 1])),
  ),
  checked('many deep lists for a schema that checks each level twice', { allOf: [twice, twice] }, 2_000, (count) =>
    listOf(count, () => JSON.parse(`${'['.repeat(50)}${']'.repeat(50)}`)),
  ),
];
