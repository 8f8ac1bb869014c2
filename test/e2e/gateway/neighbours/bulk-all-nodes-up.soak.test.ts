import { test } from 'node:test';
import { checkBulkCasesIn } from './check-cases.ts';

test('no bulk load harms its neighbour, with all nodes up', (context) => checkBulkCasesIn(context, 'all nodes up'));
