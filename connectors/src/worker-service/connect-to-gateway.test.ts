import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { connectToGateway } from './connect-to-gateway.ts';

test('a service names its cell, and reads its token again after one of another cell', async () => {
  await using directory = await temporaryFolder();
  const tokenFile = `${directory.path}/token`;
  await writeFile(tokenFile, 'of-us');
  const seen = [];
  await using server = createServer(async ({ headers }, response) => {
    seen.push([headers['grapevine-cell'], headers.authorization]);
    await writeFile(tokenFile, 'of-eu');
    response.writeHead(403, { 'content-type': 'application/problem+json', connection: 'close' });
    response.end(JSON.stringify({ status: 403, code: 'WRONG_CELL', detail: 'Another cell.', retryable: false }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const gateway = `http://127.0.0.1:${server.address().port}`;
  const grapevine = connectToGateway({ gateway, tokenFile, cell: 'eu' }, () => {});
  await assert.rejects(grapevine.publish('orders', 'one'), { code: 'WRONG_CELL' });
  grapevine.close();
  assert.deepEqual(seen, [
    ['eu', 'Bearer of-us'],
    ['eu', 'Bearer of-eu'],
  ]);
});
