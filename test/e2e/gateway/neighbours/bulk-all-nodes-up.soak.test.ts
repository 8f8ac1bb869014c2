import { test } from 'node:test';
import { checkBulkCasesIn } from './check-cases.ts';

test('no import, export or walk harms its neighbour, with all nodes up', (context) =>
  checkBulkCasesIn(context, 'all nodes up'));
