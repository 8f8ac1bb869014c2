import { test } from 'node:test';
import { checkAllCasesOf } from './check-cases.ts';

test('no greedy end user harms its neighbour, with one node stopped', (context) =>
  checkAllCasesOf(context, 'end user', 'one node stopped'));
