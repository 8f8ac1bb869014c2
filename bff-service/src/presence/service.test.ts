import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { fromJson, toJson } from '@bufbuild/protobuf';
import { ValueSchema } from '@bufbuild/protobuf/wkt';
import { Code, createClient } from '@connectrpc/connect';
import { Presence } from '../generated/grapevine/v1/presence_pb.ts';
import { protocols, type ServiceUnderTest, startServiceUnderTest } from '../service.fixture.ts';

let service: ServiceUnderTest;
before(async () => {
  service = await startServiceUnderTest(2);
});
after(() => service.stop());

const clientOf = (protocol, identity = {}) => createClient(Presence, service.transport(protocol, identity));

/** Starts a call. `next` skips responses until one passes `test`. */
function open(call, request) {
  const cancel = new AbortController();
  const responses = call(request, { signal: cancel.signal })[Symbol.asyncIterator]();
  return {
    async next(test = () => true) {
      for (;;) {
        const { value } = await responses.next();
        if (test(value)) return value;
      }
    },
    [Symbol.dispose]: () => cancel.abort(),
  };
}

for (const [index, protocol] of protocols.entries()) {
  test(`a member joins, signals and leaves, by ${protocol}`, async () => {
    const topic = `room-${index}`;
    const [ada, bob] = [clientOf(protocol), clientOf(protocol, { subject: 'bob' })];
    using members = open(ada.watchMembers, { topic });
    using signals = open(ada.watchSignals, { topic });
    assert.deepEqual([(await members.next()).count, (await signals.next()).signals], [0, []]);
    using joined = open(bob.join, { topic, session: 'one', state: fromJson(ValueSchema, { name: 'Bob' }) });
    const { member } = await joined.next();
    assert.deepEqual([member.author, toJson(ValueSchema, member.state)], ['bob', { name: 'Bob' }]);
    assert.deepEqual((await members.next(({ count }) => count === 1)).joined, [member]);
    const heartbeat = await members.next();
    assert.deepEqual([heartbeat.joined, heartbeat.count], [[], 1]);
    await bob.sendSignal({ topic, body: fromJson(ValueSchema, [1, null]) });
    const [{ author, body }] = (await signals.next((one) => one.signals.length > 0)).signals;
    assert.deepEqual([author, toJson(ValueSchema, body)], ['bob', [1, null]]);
    joined[Symbol.dispose]();
    assert.deepEqual((await members.next(({ count }) => count === 0)).left, [member.id]);
  });
}

test('every method requires its scope for the topic', async () => {
  const needed = { sendSignal: 'write', join: 'write', watchSignals: 'read', watchMembers: 'read' };
  for (const { localName, methodKind } of Presence.methods) {
    const call = async (scopes) => {
      const method = clientOf('connect', { scopes })[localName];
      const request = { topic: 'team-a/plans', session: 'one' };
      if (methodKind === 'unary') return method(request);
      using stream = open(method, request);
      return await stream.next();
    };
    const [own, other] = needed[localName] === 'read' ? ['read', 'write'] : ['write', 'read'];
    await assert.rejects(call([`messages:${own}:team-b/*`, `messages:${other}`]), { code: Code.PermissionDenied });
    await call([`messages:${needed[localName]}:team-a/*`]);
  }
});

test('a body that is not JSON is invalid', async () => {
  const body = { kind: { case: 'numberValue', value: Number.NaN } };
  await assert.rejects(clientOf('gRPC').sendSignal({ topic: 'room', body }), { code: Code.InvalidArgument });
});

test('streams end with UNAVAILABLE when the service stops', async () => {
  using joined = open(clientOf('gRPC').join, { topic: 'room', session: 'one' });
  await joined.next();
  service.close();
  await assert.rejects(
    joined.next(() => false),
    { code: Code.Unavailable },
  );
});
