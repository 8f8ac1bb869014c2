import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { schemaRecord } from '../views/records/schema-record.ts';
import { TopicSchemas } from '../views/records/topic-schemas.ts';
import { CheckBudgets } from './check-budgets.ts';
import { MessageSchemas } from './message-schemas.ts';

test('after a fork was resolved, the adopted schema applies, even in the place of the dropped one', async () => {
  const stored = new TopicSchemas();
  const schemas = new MessageSchemas(stored, undefined, new CheckBudgets(new ManualClock()));
  const adopt = (schema) =>
    stored.load(new OriginLog('a').segment([schemaRecord('operator', { pattern: 'a', version: 1, schema })]).entries);
  const check = (body) => schemas.requireMatchWith(schemas.find('a'), body, 'ada');
  adopt({ type: 'string' });
  await schemas.loading;
  check('"text"');
  adopt({ type: 'number' });
  assert.throws(() => check('"text"'), { code: 'SCHEMA_MISMATCH' });
  check('1');
});
