import { test } from 'node:test';
import { checkBulkCasesIn } from './check-cases.ts';

test('no bulk load harms its neighbour, with one node stopped', (context) =>
  checkBulkCasesIn(context, 'one node stopped'));
