import assert from 'node:assert/strict';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import type { z } from 'zod';
import { commonErrors, describedProblemSchema } from '../../../bff-mobile/src/contract/errors.ts';
import type { Endpoint } from '../../../bff-mobile/src/endpoint.ts';

/** Fails unless the document describes this response of `operation`. */
export async function checkResponse(operation: Endpoint, response: Response): Promise<void> {
  const where = `${operation.id} ${response.status}`;
  const described = operation.responses.find(({ status }) => status === response.status);
  if (described === undefined) {
    assert.equal(response.headers.get('content-type'), 'application/problem+json', where);
    const { code, status } = describedProblemSchema.strict().parse(await response.json());
    assert.equal(status, response.status);
    assert.ok([...commonErrors, ...operation.errors].includes(code as ErrorCode), `${where} ${code}`);
    return;
  }
  for (const header of described.headers.filter((name) => described.optional?.includes(name) !== true)) {
    assert.notEqual(response.headers.get(header), null, `${where} without ${header}`);
  }
  if (described.schema === undefined) {
    assert.equal(await response.text(), '', where);
    return;
  }
  const schema: z.ZodType = described.schema.of;
  assert.match(String(response.headers.get('content-type')), /^application\/json\b/, where);
  const body: unknown = await response.json();
  // Parsing would remove members that are missing in the schema.
  assert.deepEqual(schema.parse(body), body, where);
}
