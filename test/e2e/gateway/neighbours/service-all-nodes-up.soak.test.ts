import { test } from 'node:test';
import { checkAllCasesOf } from './check-cases.ts';

test('no greedy service harms its neighbour, with all nodes up', (context) =>
  checkAllCasesOf(context, 'service', 'all nodes up'));
