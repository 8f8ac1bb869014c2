/**
 * Tries every root field of the schema, with everything that can be selected below it, as a caller that may not read
 * the topic of a message. A new field is tried too; if it needs arguments, the test asks for them.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { getNamedType, isAbstractType, isLeafType, isObjectType, isRequiredArgument } from 'graphql';
import { startWeb, type WebUnderTest } from '../../web.fixture.ts';
import { topicId } from '../node.ts';
import { schema } from '../schema.ts';

const secret = { topic: 'team-a/plans', body: 'launch at dawn', key: 'apollo', headers: { code: 'umbrella' } };
const outsider = {
  subject: 'eve',
  scopes: ['messages:read:team-b/*', 'messages:write:team-b/*', 'queues:work', 'cluster:read', 'cluster:admin'],
};
const insider = { subject: 'boss' };

let web: WebUnderTest;
let secretId: string;
before(async () => {
  web = await startWeb(2);
  // The root of a log with one message would be the id of the message.
  const { data } = await web.graph(
    'mutation ($input: [PublishInput!]!) { publishBatch(input: $input) { message { id } } }',
    { input: [secret, { ...secret, topic: 'team-a/other' }] },
    insider,
  );
  secretId = data.publishBatch[0].message.id;
  const define = `mutation { defineQueueGroup(name: "planners", topics: ["${secret.topic}"]) { depth } }`;
  assert.equal((await web.graph(define, {}, insider)).data.defineQueueGroup.depth, 1);
});
after(() => web.stop());

/** Values that lead to the secret message. Fields without an entry are called without arguments. */
const argumentsOf = () => ({
  'Query.topic': [{ name: secret.topic }],
  'Query.topics': [{ first: 10 }],
  'Query.messages': [
    { topic: secret.topic, first: 2 },
    { topic: secret.topic, last: 2, filter: { author: insider.subject } },
    { topic: secret.topic, first: 2, newestPerKey: true },
  ],
  'Query.messageCount': [{ topic: secret.topic }],
  'Query.mayRead': [{ topic: secret.topic }],
  'Query.message': [{ id: secretId }],
  'Query.inclusionProof': [{ id: secretId }],
  'Query.node': [{ id: secretId }, { id: topicId(secret.topic) }],
  'Query.queueGroup': [{ name: 'planners' }],
  'Query.unsettledMessages': [{ group: 'planners' }],
  'Query.deadLetters': [{ group: 'planners' }],
  'Query.deadLetterSummary': [{ group: 'planners' }],
  'Query.deadLetterIds': [{ group: 'planners', snapshot: 'none' }],
  'Query.failedAttempts': [{ group: 'planners', id: secretId }],
  'Query.finishedJobs': [{ group: 'planners' }],
  'Query.checkpoint': [{ node: 'node-1', origin: '0'.repeat(32) }],
  'Query.consistencyProof': [{ node: 'node-1', origin: '0'.repeat(32), from: 1, to: 1 }],
  'Query.signedHeads': [{ node: 'node-1' }],
  'Query.nodeStatement': [{ node: 'node-1', nonce: '0'.repeat(32) }],
  'Query.job': [{ group: 'planners', id: secretId }],
  'Topic.messages': [{ first: 2 }],
  'Cluster.compare': [{ a: 'node-1', b: 'node-2' }],
});

/** The fields for signals and presence: the scope that each needs, and its call. */
const live = {
  mutation: { signal: ['write', 'signal(topic: $topic, body: 1)'] },
  subscription: {
    signals: ['read', 'signals(topic: $topic) { author }'],
    join: ['write', 'join(topic: $topic, session: "tab") { id }'],
    presenceChanged: ['read', 'presenceChanged(topic: $topic) { count }'],
  },
};

/** Fields that do not lead to messages, or that have tests of their own below. */
const others = ['Query.messageSchemas', 'Query.messageSchema', 'Query.checkMessage', 'Query.unread'];

test('no query shows anything of a topic that the caller may not read', async () => {
  const found = [];
  for (const { name, document } of documentsOf(schema.getQueryType())) {
    // The insider comes first, so that the caches have its response.
    const known = await web.graph(document, {}, insider);
    if (tracesIn(known).length > 0) found.push(name);
    const answer = await web.graph(document, {}, outsider);
    assert.deepEqual(tracesIn(answer), [], `${document}\n${JSON.stringify(answer)}`);
  }
  const queues = ['queueGroups', 'queueGroup', 'unsettledMessages', 'job'];
  const expected = ['topic', 'topics', 'messages', 'message', 'inclusionProof', 'node', ...queues];
  assert.deepEqual(new Set(found), new Set(expected), 'the insider finds the message through these fields');
});

test('nothing is unread in a topic that the caller may not read', async () => {
  const document = `{ unread(positions: [{ topic: "${secret.topic}" }]) { count } }`;
  const colleague = { ...insider, subject: 'colleague' };
  assert.deepEqual((await web.graph(document, {}, colleague)).data.unread, [{ count: 1 }]);
  assert.deepEqual((await web.graph(document, {}, outsider)).data.unread, [{ count: 0 }]);
});

test('a topic that the caller may not read looks like one that does not exist', async () => {
  const document = (topic) => `{
    topic(name: "${topic}") { count }
    node(id: "${topicId(topic)}") { id }
    messageCount(topic: "${topic}") { count exact }
    messages(topic: "${topic}", first: 1) { totalCount edges { cursor } pageInfo { hasNextPage endCursor } }
  }`;
  const [hidden, missing] = [
    await web.graph(document(secret.topic), {}, outsider),
    await web.graph(document('team-b/none'), {}, outsider),
  ];
  assert.equal(hidden.status, 200);
  assert.deepEqual([hidden.data, hidden.errors], [missing.data, missing.errors]);
  const byId = (id) => web.graph(`{ message(id: "${id}") { id } inclusionProof(id: "${id}") { id } }`, {}, outsider);
  assert.deepEqual((await byId(secretId)).data, (await byId('0'.repeat(64))).data);
});

test('no subscription sends messages of a topic that the caller may not read', async () => {
  const names = Object.keys(schema.getSubscriptionType().getFields());
  const known = ['clusterChanged', 'messageAdded', 'messageErased', 'messageSeen', ...Object.keys(live.subscription)];
  // Who sees a job is tested with real queues, in test/e2e/auth/end-users.
  known.push('jobUpdates', 'oldestMessage');
  assert.deepEqual(new Set(names), new Set(known), 'add new ones here');
  const follow = async (query, who) => {
    const headers = { 'content-type': 'application/json', accept: 'text/event-stream', ...web.identity(who) };
    return web.request({ method: 'POST', headers, body: JSON.stringify({ query }) });
  };
  const added = `subscription { messageAdded(topic: "${secret.topic}") { message { id body } } }`;
  const seen = `subscription { messageSeen(topic: "${secret.topic}") { node id } }`;
  const erased = `subscription { messageErased(topic: "${secret.topic}") { id } }`;
  const closed = [];
  for (const query of [added, seen, erased]) closed.push(collect(await follow(query, outsider)));
  // Nodes serve their streams in the order in which they were opened, so the insider gets the message last.
  const open = collect(await follow(added, insider));
  const input = `{ topic: "${secret.topic}", body: "second launch" }`;
  const { data } = await web.graph(`mutation { publish(input: ${input}) { message { id } } }`, {}, insider);
  const { id } = data.publish.message;
  await until(() => open.text().includes(id));
  await web.graph(`mutation { publish(input: ${input}) { heldBy } }`, {}, insider);
  await until(() => open.text().split('second launch').length > 2);
  await web.graph(`mutation { eraseMessage(id: "${id}") { consistencyToken } }`, {}, insider);
  for (const stream of closed) assert.ok(!stream.text().includes(id), stream.text());
  for (const stream of [...closed, open]) await stream.end();
});

test('the oldest message of a topic is reported only to callers that may read it', async () => {
  const query = `subscription { oldestMessage(topic: "${secret.topic}") { id } }`;
  for (const [who, id] of [
    [insider, `"${secretId}"`],
    [outsider, null],
  ]) {
    const headers = { 'content-type': 'application/json', accept: 'text/event-stream', ...web.identity(who) };
    const stream = collect(await web.request({ method: 'POST', headers, body: JSON.stringify({ query }) }));
    await until(() => stream.text().includes(`{"id":${id}}`));
    await stream.end();
  }
});

test('patterns, lists and filters select only among the topics that the caller may read', async () => {
  const selections = [
    'topic: "*"',
    'topic: "team-*"',
    `topics: ["${secret.topic}", "team-b/door"]`,
    'topic: "team-a/*", topics: ["team-b/*"]',
  ];
  const filters = ['', `filter: ${literal({ key: secret.key, headers: secret.headers })}`, 'newestPerKey: true'];
  const { data: before } = await web.graph('{ messages(topic: "team-b/door") { consistencyToken } }', {}, insider);
  const follow = async (values) => {
    const headers = { 'content-type': 'application/json', accept: 'text/event-stream', ...web.identity(outsider) };
    const query = `subscription { messageAdded(${values}) { message { id } } }`;
    return collect(await web.request({ method: 'POST', headers, body: JSON.stringify({ query }) }));
  };
  const followAll = (since) => {
    const all = selections.map((selection) => `${selection}, since: "${since}"`);
    const added = all.flatMap((one) => filters.map((filter) => `${one}, ${filter}`));
    return Promise.all(added.map(follow));
  };
  const since = before.messages.consistencyToken;
  const live = await followAll(since);
  const publish = 'mutation ($input: [PublishInput!]!) { publishBatch(input: $input) { message { id } } }';
  const { data } = await web.graph(publish, { input: [secret, { ...secret, topic: 'team-b/door' }] }, insider);
  const [hidden, open] = data.publishBatch.map(({ message }) => message.id);
  const requireOnlyOpen = async (streams) => {
    for (const stream of streams) {
      await until(() => stream.text().includes(open));
      assert.ok(!stream.text().includes(hidden), stream.text());
      await stream.end();
    }
  };
  // The second ones catch up at a node.
  await requireOnlyOpen([...live, ...(await followAll(since))]);
});

test('every field for signals and presence requires its scope for the topic', async () => {
  for (const [type, fields] of Object.entries(live)) {
    for (const [own, call] of Object.values(fields)) {
      const firstResult = async (scopes) => {
        const who = web.identity({ subject: 'eve', scopes });
        const headers = { 'content-type': 'application/json', accept: 'text/event-stream', ...who };
        const request = { query: `${type} ($topic: String!) { ${call} }`, variables: { topic: secret.topic } };
        const stream = collect(await web.request({ method: 'POST', headers, body: JSON.stringify(request) }));
        const [, json] = await until(() => /^data: (.+)\n/m.exec(stream.text()) ?? undefined);
        await stream.end();
        return JSON.parse(json);
      };
      const other = own === 'read' ? 'write' : 'read';
      const refused = await firstResult([`messages:${own}:team-b/*`, `messages:${other}`]);
      assert.equal(refused.errors?.[0].extensions.code, 'FORBIDDEN', call);
      assert.equal((await firstResult([`messages:${own}:team-a/*`])).errors, undefined, call);
    }
  }
});

test('a schema of a topic that the caller may neither read nor write looks like one that does not exist', async () => {
  const set = `mutation { setMessageSchema(pattern: "${secret.topic}", schema: { title: "umbrella" }) { version } }`;
  assert.equal((await web.graph(set, {}, insider)).data.setMessageSchema.version, 1);
  const ask = async (topic, who) => {
    const found = await web.graph(
      `{ messageSchema(pattern: "${topic}") { schema } messageSchemas { pattern } }`,
      {},
      who,
    );
    const checked = await web.graph(`{ checkMessage(pattern: "${topic}", body: "1") { pattern } }`, {}, who);
    // Errors repeat the caller's own words.
    return JSON.parse(JSON.stringify([found.data, checked.data, checked.errors]).replaceAll(topic, 'TOPIC'));
  };
  assert.deepEqual((await ask(secret.topic, insider)).slice(0, 2), [
    { messageSchema: { schema: { title: 'umbrella' } }, messageSchemas: [{ pattern: 'TOPIC' }] },
    { checkMessage: { pattern: 'TOPIC' } },
  ]);
  assert.deepEqual(await ask(secret.topic, outsider), await ask('team-b/none', outsider));
  await web.graph(`mutation { removeMessageSchema(pattern: "${secret.topic}") { version } }`, {}, insider);
});

test('a message can be published only to topics that the caller may write', async () => {
  const publish = (topic, who) =>
    web.graph(`mutation { publish(input: { topic: "${topic}", body: "x" }) { message { topic } } }`, {}, who);
  assert.equal((await publish('team-b/lobby', outsider)).data.publish.message.topic, 'team-b/lobby');
  const { errors } = await publish(secret.topic, outsider);
  assert.equal(errors[0].extensions.code, 'FORBIDDEN');
  assert.ok(errors[0].message.includes(secret.topic));
  const batch = `[{ topic: "team-b/lobby", body: "a" }, { topic: "${secret.topic}", body: "b" }]`;
  const refused = await web.graph(`mutation { publishBatch(input: ${batch}) { message { id } } }`, {}, outsider);
  assert.equal(refused.errors[0].extensions.code, 'FORBIDDEN');
  const { data } = await web.graph('{ topic(name: "team-b/lobby") { count } }', {}, insider);
  assert.equal(data.topic.count, 1);
});

test('a group can be changed only by callers who may read its topics', async () => {
  const changes = [
    'defineQueueGroup(name: "planners", paused: true) { depth }',
    `defineQueueGroup(name: "spies", topics: ["${secret.topic}"]) { depth }`,
    'replayQueueGroup(name: "planners", from: "2020-01-01T00:00:00Z") { depth }',
    'redriveDeadLetters(group: "planners") { redriven }',
    `redriveDeadLetter(group: "planners", id: "${'f'.repeat(64)}")`,
    `redriveDeadLettersById(group: "planners", ids: ["${'f'.repeat(64)}"]) { count }`,
    `discardDeadLettersById(group: "planners", ids: ["${'f'.repeat(64)}"]) { count }`,
    `discardDeadLetter(group: "planners", id: "${'f'.repeat(64)}")`,
  ];
  for (const change of changes) {
    const { errors } = await web.graph(`mutation { ${change} }`, {}, outsider);
    assert.equal(errors[0]?.extensions.code, 'FORBIDDEN', change);
  }
});

test('an idempotency key does not return a message of another topic that the caller may not read', async () => {
  const publish = (topic, who) =>
    web.graph(
      `mutation { publish(input: { topic: "${topic}", body: "mine", idempotencyKey: "k" }) { message { id body topic } } }`,
      {},
      who,
    );
  const first = await publish(secret.topic, insider);
  const scopes = ['messages:write:team-b/*', 'queues:work', 'messages:erase', 'messages:share'];
  const limited = { subject: insider.subject, scopes };
  const other = await publish('team-b/lobby', limited);
  assert.deepEqual(tracesIn(other), [], JSON.stringify(other));
  assert.equal(other.errors[0]?.extensions.code, 'FORBIDDEN');
  // A retry needs no permission to read.
  const writer = { subject: insider.subject, scopes: ['messages:write:team-a/*'] };
  assert.deepEqual((await publish(secret.topic, writer)).data, first.data);
});

/** One document for each field of a root type and each way to call it. */
function documentsOf(type) {
  return Object.values(type.getFields()).flatMap((field) => {
    const path = `${type.name}.${field.name}`;
    if (others.includes(path)) return [];
    const calls = argumentsOf()[path] ?? [{}];
    return calls.map((values) => ({ name: field.name, document: `{ ${called(path, field, values)} }` }));
  });
}

function called(path, field, values, above = []) {
  const missing = field.args.filter((argument) => isRequiredArgument(argument) && !(argument.name in values));
  assert.deepEqual(
    missing.map(({ name }) => `${path}(${name}:)`),
    [],
    'add values for these arguments',
  );
  const list = Object.entries(values).map(([name, value]) => `${name}: ${literal(value)}`);
  const call = list.length === 0 ? field.name : `${field.name}(${list.join(', ')})`;
  return `${call} ${selectionOf(getNamedType(field.type), above)}`;
}

/** Everything that can be selected, without types that contain themselves. */
function selectionOf(type, above) {
  if (isLeafType(type)) return '';
  if (isAbstractType(type)) {
    const parts = schema.getPossibleTypes(type).map((one) => `... on ${one.name} ${selectionOf(one, above)}`);
    return `{ ${parts.join(' ')} }`;
  }
  assert.ok(isObjectType(type));
  const fields = Object.values(type.getFields()).flatMap((field) => {
    const inner = getNamedType(field.type);
    if (inner === type || above.includes(inner)) return [];
    const path = `${type.name}.${field.name}`;
    return [called(path, field, argumentsOf()[path]?.[0] ?? {}, [...above, type])];
  });
  return `{ ${fields.join(' ')} }`;
}

function literal(value) {
  if (typeof value !== 'object') return JSON.stringify(value);
  return `{ ${Object.entries(value)
    .map(([name, member]) => `${name}: ${literal(member)}`)
    .join(', ')} }`;
}

/** Parts of the secret message in a response. A topic's digest with one message is the message's id. */
function tracesIn({ data, errors }) {
  const text = JSON.stringify([data, errors]);
  const parts = [secretId, secret.topic, secret.body, secret.key, secret.headers.code, insider.subject];
  return parts.filter((part) => text.includes(part));
}

/** Reads an event stream in the background. */
function collect(response) {
  assert.equal(response.status, 200);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  const reading = (async () => {
    for (let part = await reader.read(); !part.done; part = await reader.read()) text += part.value;
  })();
  return {
    text: () => text,
    end: async () => {
      await reader.cancel();
      await reading;
    },
  };
}

test('mayRead is true only if the caller may read every topic of a pattern', async () => {
  const ask = async (topic, caller) =>
    (await web.graph('query ($topic: String!) { mayRead(topic: $topic) }', { topic }, caller)).data.mayRead;
  const expected = {
    'team-b/x': true,
    'team-b/*': true,
    'team-b/x*': true,
    'team-b': false,
    'team-*': false,
    '*': false,
  };
  for (const [topic, mayRead] of Object.entries(expected)) {
    assert.deepEqual([await ask(topic, outsider), await ask(topic, insider)], [mayRead, true], topic);
  }
});
