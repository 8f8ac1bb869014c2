/** Streams can last for months, so they must keep nothing for each of their responses. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { queryObjects } from 'node:v8';
import { create } from '@bufbuild/protobuf';
import { SubscribeRequestSchema } from './generated/grapevine/v1/messages_pb.ts';
import { WorkRequestSchema } from './generated/grapevine/v1/queues_pb.ts';
import { subscribe } from './messages/subscribe.ts';
import { watchJobs } from './queues/job-statuses.ts';
import { work } from './queues/work.ts';

const never = () => new Promise(() => {});
/** A source without news. Like a real one, it keeps the promise that it has returned. */
const quiet = () => {
  const next = never();
  return { next: () => next, nextBatch: () => next, return: async () => {} };
};
const cluster = {
  currentToken: async () => 'token',
  stream: quiet,
  jobs: { watch: quiet },
  call: async () => ({ results: ['settled'] }),
};
const ports = { cluster, closing: new AbortController().signal, heartbeatMs: 1, slowReaderMs: 60_000 };
const responses = 200;

const streams = {
  Subscribe: () => subscribe(ports, {}, create(SubscribeRequestSchema), () => {}),
  WatchJobs: () => watchJobs(ports, {}, 'group', []),
  async *Work() {
    const requests = new PassThrough({ objectMode: true });
    const settlements = [{ receipt: `${'0'.repeat(32)}.0.0.0.0` }];
    requests.write(create(WorkRequestSchema, { group: 'group' }));
    for await (const response of work({ ...ports, heartbeatMs: 60_000 }, {}, requests)) {
      yield response;
      requests.write(create(WorkRequestSchema, { settlements }));
    }
  },
};

for (const [name, open] of Object.entries(streams)) {
  test(`${name} keeps no promise for each response`, async () => {
    const stream = open();
    await stream.next();
    const before = queryObjects(Promise, { format: 'count' });
    for (let i = 0; i < responses; i++) assert.equal((await stream.next()).done, false);
    const kept = queryObjects(Promise, { format: 'count' }) - before;
    await stream.return();
    assert.ok(kept < responses / 2, `${kept} promises`);
  });
}
