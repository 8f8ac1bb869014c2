import { test } from 'node:test';
import { checkAllCasesOf } from './check-cases.ts';

test('no greedy service harms its neighbour, with one node stopped', (context) =>
  checkAllCasesOf(context, 'service', 'one node stopped'));
