import { test } from 'node:test';
import { runCopies } from './run-copies.ts';

test('one publish stays one message while the node that takes the publishes fails', (context) =>
  runCopies({ faults: 30, print: (line) => context.diagnostic(line) }));
