import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

/** Sends a request together with the end of its connection, as both arrive after a partition or a freeze. */
async function postAndGiveUp(node, path, json) {
  const body = JSON.stringify(json);
  const headers = { ...vouched(), host: 'node', 'content-type': 'application/json', 'content-length': body.length };
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}`);
  const socket = connect(Number(new URL(node.url).port), '127.0.0.1');
  await once(socket.end([`POST ${path} HTTP/1.1`, ...lines, '', body].join('\r\n')).resume(), 'close');
}

const commands = {
  pause: ['/v1/queues/jobs', { isPaused: true }],
  removal: ['/v1/queues/jobs/remove', {}],
  replay: ['/v1/queues/jobs/replay', { fromMs: 0 }],
  schema: ['/v1/schemas', { pattern: 'jobs', schema: { type: 'object' } }],
};

for (const [name, [path, json]] of Object.entries(commands)) {
  test(`a ${name} whose caller has given up changes nothing`, async () => {
    await using node = await TestNode.start();
    const runJob = async (body) => {
      await node.publish({ messages: [{ topic: 'jobs', body }] });
      const { jobs = [] } = (await node.post('/v1/queues/jobs/lease', { count: 10, waitMs: 5_000 })).body;
      assert.deepEqual(
        jobs.map(({ message }) => message.body),
        [body],
      );
      await node.post('/v1/queues/jobs/settle', { settlements: [{ receipt: jobs[0].receipt, outcome: 'done' }] });
    };
    await runJob('first');
    await postAndGiveUp(node, path, json);
    await runJob('second');
    await runJob('third');
  });
}
