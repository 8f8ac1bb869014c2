import { test } from 'node:test';
import { checkAllCasesOf } from './check-cases.ts';

test('no greedy end user harms its neighbour, with all nodes up', (context) =>
  checkAllCasesOf(context, 'end user', 'all nodes up'));
