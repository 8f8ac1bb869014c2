/** Like `permissions.long.test.ts`, for the rows of work queues. */
import { after, before, test } from 'node:test';
import { checkPermissions } from './check-permissions.ts';
import { Matrix } from './matrix.ts';
import { queueRows } from './rows/all-rows.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let matrix: Matrix;
before(async () => {
  matrix = await Matrix.start(resources);
});

for (const row of queueRows) test(row.name, async (context) => context.diagnostic(await checkPermissions(matrix, row)));
