import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request as send } from 'node:http';
import { after, describe, test } from 'node:test';
import { PutBucketVersioningCommand } from '@aws-sdk/client-s3';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { Relay } from '@grapevine/test/fixtures/relay.ts';
import { patientTimes, S3Server } from '@grapevine/test/fixtures/servers/s3-server.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { absentName, maxObjectBytes } from './archive.ts';
import { archiveContract } from './archive-contract.fixture.ts';
import { describeFaults, nodeWithOneBlock } from './interrupted-writes.fixture.ts';
import { S3Archive } from './s3-archive.ts';
import { defaultS3Times } from './s3-bucket.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const server = resources.use(await S3Server.start());

const quarterHourMs = 15 * 60_000;
const one = Uint8Array.of(1);
let prefixes = 0;

/** Opens an archive of its own, which has run for `ageMs`. */
function open(options = {}, ageMs = quarterHourMs, times = patientTimes) {
  const clock = new ManualClock();
  const defaults = { endpoint: server.endpoint, bucket: 'test', prefix: `p${prefixes++}/`, allowVersioning: false };
  const archive = new S3Archive({ ...defaults, ...options }, 'test', clock, times);
  clock.advance(ageMs);
  return resources.adopt(archive, () => archive.close());
}

/** An HTTP server that passes requests on to S3 unless `respond` handles them. */
async function proxy(respond) {
  const front = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    const forward = () => forwardTo(server.endpoint, request, body, response);
    if (!respond(request, response, forward)) await forward();
  });
  await once(front.listen(0, '127.0.0.1'), 'listening');
  resources.defer(() => void front.close().closeAllConnections());
  return `http://127.0.0.1:${front.address().port}`;
}

/** Resolves with the status. */
async function forwardTo(endpoint, { url, method, headers }, body, response) {
  const [received] = await once(send(endpoint + url, { method, headers, agent: false }).end(body), 'response');
  received.pipe(response.writeHead(received.statusCode, received.headers));
  return received.statusCode;
}

const refuse = (response, status, code) => response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);

archiveContract('S3', open);

const likeCeph = await proxy(
  ({ headers }, response) => headers['if-match']?.includes('"') && refuse(response, 412, 'PreconditionFailed'),
);
archiveContract('a server that refuses ETags in quotes, as Ceph does', () => open({ endpoint: likeCeph }));

const withObjectLock = await proxy(
  ({ method, headers }, response) =>
    method === 'PUT' && !('content-md5' in headers) && refuse(response, 400, 'InvalidRequest'),
);
archiveContract('a server that needs Content-MD5, as a bucket with Object Lock does', () =>
  open({ endpoint: withObjectLock }),
);

let checksAtR2 = 0;
const likeR2 = await proxy(({ method, url }, response) => {
  if (method === 'PUT') response.setHeader('x-amz-version-id', '7e73');
  if (url.includes(absentName)) checksAtR2 += 1;
  return false;
});
archiveContract('a server that names versions in responses to writes, as R2 does', () => open({ endpoint: likeR2 }));

test('versions in responses to writes do not make each write repeat the check', async () => {
  const [archive, before] = [open({ endpoint: likeR2 }), checksAtR2];
  for (const name of ['a', 'b', 'c']) await archive.put(name, one, undefined);
  assert.equal(checksAtR2 - before, 1);
});

// A request may be silent for 3 s.
describeFaults(
  async () => {
    const prefix = `p${prefixes++}/`;
    const relay = await Relay.start(server.endpoint);
    const archive = open({ endpoint: `http://${relay.address}`, prefix }, quarterHourMs, defaultS3Times);
    const contents = async () =>
      (await Array.fromAsync(server.objects(prefix)))
        .filter(({ key }) => !key.includes('/checks/'))
        .map(({ bytes }) => bytes.toString('latin1'));
    return nodeWithOneBlock({ relay, archive, contents });
  },
  { delayMs: 3_500 },
);

describe('a write that arrives after a purge is refused', () => {
  for (const exists of [false, true]) {
    for (const isRestarted of [false, true]) {
      test(`${exists ? 'of an' : 'of no'} object, ${isRestarted ? 'after a restart' : 'in one process'}`, async () => {
        const held = [];
        let isHolding = false;
        const endpoint = await proxy(({ method }, response, forward) => {
          if (!isHolding || method !== 'PUT') return false;
          held.push(forward);
          return response.destroy();
        });
        const options = { endpoint, prefix: `p${prefixes++}/` };
        const archive = open(options);
        await archive.put(exists ? 'a' : 'b', one, undefined);
        isHolding = true;
        await assert.rejects(archive.put('a', Uint8Array.of(2), await archive.get('a')));
        isHolding = false;
        await (isRestarted ? open(options, 0) : archive).purge('a');
        assert.equal(await held[0](), 412);
        assert.deepEqual((await archive.get('a'))?.bytes, exists ? one : undefined);
      });
    }
  }
});

test('a write succeeds although its first confirmation is lost', async () => {
  const relay = resources.use(await Relay.start(server.endpoint));
  const archive = open({ endpoint: `http://${relay.address}` });
  await archive.put('a', one, undefined);
  relay.inject({ kind: 'cut', to: 'client' });
  await archive.put('b', one, undefined);
  assert.equal(relay.isPending, false);
});

test('a purge writes nothing if no write can be on its way', async () => {
  await open({ prefix: 'quiet/' }).purge('a');
  assert.deepEqual(await Array.fromAsync(server.objects('quiet/')), []);
});

test('a purge writes nothing after a lost race, and only once for the writes before the start', async () => {
  for (const ageMs of [0, quarterHourMs]) {
    const archive = open({}, ageMs);
    await archive.put('a', one, undefined);
    const read = await archive.get('a');
    await assert.rejects(archive.put('a', one, undefined));
    await archive.purge('a');
    assert.deepEqual(await archive.get('a'), read);
  }
});

describe('one corrupted response does not replace an object', () => {
  /** Opens an archive with the object `a`, whose next read returns `body` with the right ETag. */
  async function withCorruptedRead(body) {
    let version: string | undefined;
    const endpoint = await proxy(({ method, url }, response) => {
      if (version === undefined || method !== 'GET' || !/\/a(\?|$)/.test(url)) return false;
      response.writeHead(200, { etag: version }).end(body);
      version = undefined;
      return true;
    });
    const options = { endpoint, prefix: `p${prefixes++}/` };
    await open(options).put('a', one, undefined);
    const restarted = open(options, 0);
    ({ version } = await restarted.get('a'));
    return restarted;
  }

  test('in a purge', async () => {
    const archive = await withCorruptedRead(new Uint8Array(17));
    await archive.purge('a');
    assert.deepEqual((await archive.get('a'))?.bytes, one);
  });

  test('if it looks like a tombstone', async () => {
    const archive = await withCorruptedRead(new Uint8Array(16));
    await assert.rejects(archive.put('a', Uint8Array.of(2), undefined), { code: 'ARCHIVE_UNAVAILABLE' });
    assert.deepEqual((await archive.get('a'))?.bytes, one);
  });
});

describe('the check', () => {
  const unconditional = { code: 'CONFIG_INVALID', message: /does not honour conditional writes/ };
  const versioned = { code: 'CONFIG_INVALID', message: /has versioning.*allowVersioning/ };

  for (const header of ['if-match', 'if-none-match']) {
    test(`refuses a server that ignores ${header}`, async () => {
      const confirm = (response) => response.writeHead(200, { etag: '"1"' }).end();
      const endpoint = await proxy(({ headers }, response) => header in headers && confirm(response));
      await server.overwrite(`${header}/checks/test`, one);
      const archive = open({ endpoint, prefix: `${header}/` });
      await assert.rejects(archive.check(), unconditional);
      await assert.rejects(archive.put('a', one, undefined), unconditional);
    });
  }

  test('refuses a server that does not implement conditions', async () => {
    const endpoint = await proxy(({ method }, response) => method === 'PUT' && refuse(response, 501, 'NotImplemented'));
    await assert.rejects(open({ endpoint }).check(), unconditional);
  });

  test('refuses a bucket that does not exist', () =>
    assert.rejects(open({ bucket: 'missing' }).check(), { code: 'CONFIG_INVALID', message: /does not exist. Create/ }));

  test('names a missing permission, even if the object of an earlier check exists', async () => {
    await open({ prefix: 'denied/' }).check();
    const lacks = { put: ({ method }) => method === 'PUT', list: ({ url }) => !url.includes('checks/test') };
    for (const isDenied of Object.values(lacks)) {
      const endpoint = await proxy((request, response) => isDenied(request) && refuse(response, 403, 'AccessDenied'));
      const message = /AccessDenied.*s3:PutObject.*s3:ListBucket/;
      await assert.rejects(open({ endpoint, prefix: 'denied/' }).check(), { code: 'CONFIG_INVALID', message });
    }
  });

  test('does not take an outage for a wrong configuration', async () => {
    const outages = [
      (response) => refuse(response, 503, 'ServiceUnavailable'),
      (response) => refuse(response, 403, 'ExpiredToken'),
      (response) => response.writeHead(403).end('<html><body>Maintenance</body></html>'),
      (response) => response.writeHead(403).end(),
    ];
    for (const respond of outages) {
      const endpoint = await proxy((_, response) => respond(response));
      await assert.rejects(open({ endpoint }).check(), { code: 'ARCHIVE_UNAVAILABLE' });
    }
  });

  test('refuses a bucket with versioning, also one that gets it later, unless that is allowed', async () => {
    const bucket = await until('S3 has another bucket', () => server.createBucket('versioned'), patientTimes.callMs);
    const options = { bucket, prefix: '' };
    const running = open(options);
    await running.put('a', one, undefined);
    const VersioningConfiguration = { Status: 'Enabled' };
    await server.client.send(new PutBucketVersioningCommand({ Bucket: options.bucket, VersioningConfiguration }));
    await assert.rejects(open(options).check(), versioned);
    await running.put('b', one, undefined);
    await assert.rejects(running.put('c', one, undefined), versioned);
    assert.deepEqual((await running.get('a')).bytes, one);
    await open({ ...options, allowVersioning: true }).put('c', one, undefined);
  });

  test('passes at a slow server, although a starting node does not wait for it', async () => {
    // Its six requests take longer than the limit for one.
    const endpoint = await proxy((_request, _response, forward) => setTimeout(forward, 600));
    const archive = open({ endpoint }, quarterHourMs, { ...patientTimes, callMs: 3_000 });
    await assert.rejects(archive.check(), { code: 'ARCHIVE_UNAVAILABLE', message: /no response within 3 s/ });
    await until('the check has passed', () => archive.check().then(() => true), patientTimes.callMs);
  });

  test('is repeated once the server is available', async () => {
    const relay = resources.use(await Relay.start(await lastingPort()));
    const archive = open({ endpoint: `http://${relay.address}` });
    await assert.rejects(archive.check(), { code: 'ARCHIVE_UNAVAILABLE' });
    await assert.rejects(archive.put('a', one, undefined), { code: 'ARCHIVE_UNAVAILABLE' });
    relay.targetPort = Number(new URL(server.endpoint).port);
    await until(() => archive.put('a', one, undefined).then(() => true));
  });
});

describe('a read fails', () => {
  const assertFails = (archive, message) => assert.rejects(archive.get('a'), { code: 'ARCHIVE_UNAVAILABLE', message });

  test('if the bucket does not exist', () => assertFails(open({ bucket: 'missing' }), /bucket does not exist/));

  test('with wrong or missing credentials', async (t) => {
    const secret = process.env.AWS_SECRET_ACCESS_KEY;
    t.after(() => Object.assign(process.env, { AWS_SECRET_ACCESS_KEY: secret }));
    assert.equal(process.env.AWS_EC2_METADATA_DISABLED, 'true');
    process.env.AWS_SECRET_ACCESS_KEY = 'wrong';
    await assertFails(open(), /signature/);
    delete process.env.AWS_SECRET_ACCESS_KEY;
    await assertFails(open(), /Could not load credentials/);
  });

  test('if the object is too large', async () => {
    await server.overwrite('large/a', new Uint8Array(maxObjectBytes + 100));
    await assertFails(open({ prefix: 'large/' }), /more than 33554432 bytes/);
  });

  test('at its deadline if the response never ends, and closes the connection', async () => {
    let isClosed = false;
    const endpoint = await proxy((_, response) => {
      const timer = setInterval(() => response.write('.'), 100);
      return response.writeHead(200, { etag: '"1"' }).once('close', () => {
        clearInterval(timer);
        isClosed = true;
      });
    });
    await assertFails(open({ endpoint }, quarterHourMs, defaultS3Times), /no response within 8 s/);
    await until(() => isClosed);
  });
});

describe('On a slow network, the archive in S3', () => {
  // Far more than the buffers of the system take.
  const large = new Uint8Array(30_000_000).map((_, i) => i % 251);

  test('reads and writes objects that take longer than its time limit', async () => {
    const relay = resources.use(await Relay.start(server.endpoint));
    const direct = open({ prefix: 'slow/' });
    // After the last byte, a busy server needs several seconds to store the object, and no progress is visible.
    const limits = { callMs: 20_000, silenceMs: 15_000 };
    const archive = open({ prefix: 'slow/', endpoint: `http://${relay.address}` }, quarterHourMs, limits);
    await direct.put('read', large, undefined);
    await archive.check();
    // Half of each object passes in more than the time limit, and the rest at full speed.
    relay.bytesPerSecond = 600_000;
    using _slowTime = setTimeout(() => Object.assign(relay, { bytesPerSecond: undefined }), 25_000);
    const [read] = await Promise.all([archive.get('read'), archive.put('written', large, undefined)]);
    for (const { bytes } of [read, await direct.get('written')]) assert.equal(Buffer.compare(bytes, large), 0);
  });

  test('repeats a long write that is refused, and gives up one that gets no response', async () => {
    const times = { callMs: 4_000, silenceMs: 3_000 };
    let writes = 0;
    const endpoint = await proxy(({ method, url }, response) => {
      if (method !== 'PUT' || !url.includes('/long')) return false;
      return ++writes > 1 || refuse(response, 503, 'SlowDown');
    });
    const written = open({ endpoint }, quarterHourMs, times).put('long', large.subarray(0, 1_000_000), undefined);
    await assert.rejects(written, { code: 'ARCHIVE_UNAVAILABLE', message: /no response within 4 s/ });
    assert.equal(writes, 2);
  });
});
