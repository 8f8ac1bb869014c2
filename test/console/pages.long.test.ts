/** The console without a browser, with responses that a cluster seldom gives. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { Script } from 'node:vm';
import { Window } from 'happy-dom';
import { build } from 'rolldown';
import { root } from '../../tools/runner/test-files.ts';
import { until } from '../fixtures/until.ts';

/** The interval at which pages read their data again. */
const pollMs = 5_000;
/** The time after which a silent subscription counts as lost. */
const silenceMs = 10_000;

let program: Script;

before(async () => {
  // happy-dom has no canvas.
  const withoutCharts = {
    name: 'without-charts',
    resolveId: (id) => (id === 'uplot' ? '\0uplot' : null),
    load: (id) => (id === '\0uplot' ? 'export default class { setData() {} setSize() {} destroy() {} }' : null),
  };
  const { output } = await build({
    input: join(root, 'bff-web/console/src/main.tsx'),
    platform: 'browser',
    moduleTypes: { '.css': 'empty' },
    plugins: [withoutCharts],
    output: { format: 'iife' },
    write: false,
  });
  program = new Script(output[0].code);
});

const failure = (code) => ({ errors: [{ message: `Failed with ${code}.`, extensions: { code } }] });

/**
 * Opens a page. `responses` has a function for each request that contains its name, which returns the data or a
 * `failure`. Other requests stay open.
 */
function open(t, hash, responses) {
  const window = new Window({ url: `http://gateway.invalid/console/${hash}` });
  t.after(() => window.happyDOM.close());
  const { document, setInterval, clearInterval, setTimeout, clearTimeout } = window;
  Object.defineProperty(window.navigator, 'clipboard', { value: undefined });
  const silences = new Set();
  const polls = new Set();
  const subscriptions = [];
  const scopes = ['cluster:read', 'cluster:admin', 'queues:work', 'messages:read', 'messages:write'];
  const all = { callerScopes: () => ({ cluster: { callerScopes: scopes } }), ...responses };
  Object.assign(window, {
    async fetch(_url, { body = '' }) {
      const name = Object.keys(all).find((one) => body.includes(one));
      const data = await (name === undefined ? new Promise(() => {}) : all[name](JSON.parse(body).variables));
      return Response.json(data.errors ? data : { data });
    },
    WebSocket: class {
      readyState = 1;
      constructor() {
        queueMicrotask(() => this.onopen());
      }
      send(text) {
        const { type, id } = JSON.parse(text);
        const reply = (message) => this.onmessage({ data: JSON.stringify({ id, ...message }) });
        if (type === 'connection_init') reply({ type: 'connection_ack' });
        if (type === 'subscribe') subscriptions.push(reply);
      }
      close() {}
    },
    setInterval: (run, ms) => (ms === pollMs ? polls.add(run) && run : setInterval(run, ms)),
    setTimeout: (run, ms) => (ms === silenceMs ? silences.add(run) && run : setTimeout(run, ms)),
    clearTimeout: (timer) => silences.delete(timer) || clearTimeout(timer),
    clearInterval: (timer) => polls.delete(timer) || clearInterval(timer),
  });
  window.sessionStorage.setItem('grapevine-token', 'token');
  document.body.innerHTML = '<div id="console"></div>';
  program.runInContext(window);
  const find = (selector, text = '') =>
    [...document.querySelectorAll(selector)].find((element) => element.textContent.includes(text));
  const shows = (selector, text = '') => until(`${selector} with "${text}"`, () => find(selector, text));
  return {
    find,
    shows,
    click: async (selector, text) => (await shows(`${selector}:not([disabled])`, text)).click(),
    passSilence() {
      for (const run of [...silences]) run();
    },
    poll() {
      for (const run of [...polls]) run();
    },
    /** Sends a result to the subscription to the cluster. */
    tell: async (payload) => (await until(() => subscriptions[0]))({ type: 'next', payload }),
  };
}

const lastPage = { hasNextPage: false, endCursor: null };
const group = {
  ...{ name: 'mail', topics: ['mail'], filter: null, rateLimit: null, maxDepth: null, maxAttempts: 5, maxInFlight: 9 },
  ...{ owner: 'node-1', activity: null, depth: 3, oldestAt: null, inFlight: 0, retrying: 0, deadLetters: 2 },
};
const queue = {
  unsettledMessages: () => ({ unsettledMessages: { group, nodes: [], pageInfo: lastPage } }),
  'query DeadLetters': () => ({ deadLetters: { nodes: [], pageInfo: lastPage } }),
  deadLetterSummary: () => ({ deadLetterSummary: { count: 2, complete: true, snapshot: 'all', reasons: [] } }),
  deadLetterIds: ({ after }) => ({ deadLetterIds: { ids: [after ?? 'first'], next: after ? null : 'second' } }),
};

const node = {
  ...{ name: 'node-1', origin: 'a'.repeat(32), state: 'alive', reachable: true, messages: 0, startedAt: new Date(0) },
  ...{ version: null, commit: null, trouble: null, forks: 0, quarantined: 0, mendedViews: 0, catchUp: null },
  ...{ damage: null, brokenObjects: [], agreement: null, voters: null, root: null },
};
const oneNode = { data: { clusterChanged: { consistency: { verdict: 'equal', pairs: [] }, nodes: [node] } } };

function forked(forkEvidence) {
  const origins = [{ origin: node.origin, state: 'forked', sizeA: 1, sizeB: 1, by: 0, fork: null }];
  return () => ({ cluster: { compare: { verdict: 'forked', origins }, nodes: [{ name: 'a', forkEvidence }] } });
}

test('a revoked token leads to the sign-in form', async (t) => {
  const following = open(t, '#/schemas', {});
  await following.tell(failure('REVOKED'));
  await following.shows('.sign-in', 'Failed with REVOKED.');
  await open(t, '#/schemas', { messageSchemas: () => failure('REVOKED') }).shows('.sign-in', 'Failed with REVOKED.');
});

test('the page is marked as outdated when its subscription has ended for good', async (t) => {
  const page = open(t, '#/', {});
  await page.tell(oneNode);
  await page.shows('main[data-stale="false"] .badge', 'alive');
  await page.tell(failure('FORBIDDEN'));
  await page.shows('main[data-stale="true"] .badge', 'was alive');
  await page.shows('.verdict', 'The state of the cluster is unknown.');
});

test('a subscription that falls silent is not live', async (t) => {
  const page = open(t, '#/', {});
  await page.tell(oneNode);
  await page.shows('.connection', 'Live');
  page.passSilence();
  await page.shows('.verdict h1', 'bff-web does not respond');
  await page.shows('.connection', 'Connection lost');
});

test('with cells, a route counts the instances of its upstream in the cell', async (t) => {
  const instance = (state) => ({
    upstream: 'eu.web',
    url: state,
    state,
    inUse: state === 'sound',
    reason: '',
    connections: 0,
    ejections: 0,
  });
  const routes = [{ name: 'graphql', path: '/', methods: [], action: 'forward', upstream: 'web' }];
  const gateways = [{ name: 'g', troubles: [], routes, instances: ['sound', 'unhealthy'].map(instance) }];
  const cluster = () => ({ cluster: { services: [], processes: [], gateways } });
  await open(t, '#/gateway', { 'query Gateways': cluster, 'query Routes': cluster }).shows('.badge', '1 of 2 in use');
});

test('without a clipboard, a click shows the whole hash', async (t) => {
  const page = open(t, '#/nodes/node-1', {});
  await page.tell(oneNode);
  await page.click('button.hash');
  await page.shows('code', node.origin);
});

test('a node that has just missed a report is listed, but changes neither the headline nor the versions', async (t) => {
  const page = open(t, '#/', {});
  const silent = { ...node, name: 'node-2', reachable: false, state: 'suspect' };
  const nodes = [{ ...node, version: '1.0.0' }, silent, { ...node, name: 'node-3' }];
  await page.tell({ data: { clusterChanged: { consistency: { verdict: 'unreachable', pairs: [] }, nodes } } });
  await page.shows('.problems', 'node-2 does not respond');
  assert.equal(page.find('.verdict[data-tone="waiting"] h1')?.textContent, 'Checking the cluster…');
  assert.equal(page.find('p', 'an upgrade is not finished'), undefined);
});

test('the headline says so while the states of gateways and BFFs cannot be read', async (t) => {
  let figures = failure('UNAVAILABLE');
  const page = open(t, '#/', { 'query Figures': () => figures });
  await page.tell(oneNode);
  await page.shows('.verdict', 'The gateways could not be checked: Failed with UNAVAILABLE.');
  figures = { cluster: { figures: [], services: [] } };
  page.poll();
  await until(() => page.find('.verdict', 'could not be checked') === undefined);
});

for (const read of ['unsettledMessages', 'query DeadLetters']) {
  test(`a redrive of all letters continues when "${read}" fails behind its dialog`, async (t) => {
    const firstStep = Promise.withResolvers();
    let failures: number | undefined;
    const page = open(t, '#/queues/mail', {
      ...queue,
      [read]: () => (failures !== undefined && ++failures ? failure('RATE_LIMITED') : queue[read]()),
      redriveDeadLettersById: () => firstStep.promise.then(() => ({ cleared: { count: 1, refused: [] } })),
    });
    await page.click('button', 'Redrive all…');
    await page.click('dialog[open] button', 'Redrive all');
    failures = 0;
    // A page polls again only when it has handled the last failure.
    await until('two failed reads', () => page.poll() ?? failures >= 2);
    failures = undefined;
    firstStep.resolve();
    assert.equal((await page.shows('.outcome')).textContent, 'Redrove 2 dead letters.');
    failures = 0;
    await until('the failure is shown without a dialog', () => page.poll() ?? page.find('.problem', 'RATE_LIMITED'));
  });
}

for (const [searches, outcome] of [
  [1, 'Stopped. Discarded 0 dead letters.'],
  [2, 'Stopped. Discarded 1 dead letter.'],
]) {
  test(`Stop during search ${searches} for dead letters discards none of those that it finds`, async (t) => {
    const stopped = Promise.withResolvers();
    let asked = 0;
    const page = open(t, '#/queues/mail', {
      ...queue,
      async deadLetterIds(variables) {
        if (++asked === searches) await stopped.promise;
        return queue.deadLetterIds(variables);
      },
      discardDeadLettersById: () => ({ cleared: { count: 1, refused: [] } }),
    });
    await page.click('button', 'Discard all…');
    await page.click('dialog[open] button', 'Discard all');
    await until('the search runs', () => asked === searches);
    await page.click('dialog button', 'Stop');
    stopped.resolve();
    assert.equal((await page.shows('.outcome')).textContent, outcome);
  });
}

test('an empty page of a group that has jobs does not say that all are settled', async (t) => {
  const page = open(t, '#/queues/mail', queue);
  assert.match((await page.shows('section', 'Why jobs wait')).textContent, /This page has no jobs left/);
});

test('a dialog does not show the error of an attempt during or after the next one', async (t) => {
  const outcomes = [failure('UNAVAILABLE'), { repair: { origins: [{ state: 'adopted', left: [], setAside: null }] } }];
  const fork = open(t, '#/compare/a/b', {
    'query Compare': forked([]),
    'mutation Repair': ({ dryRun }) => (dryRun ? { repair: { origins: [] } } : outcomes.shift()),
  });
  await fork.click('button', 'Keep this history');
  await fork.click('dialog button', 'aside');
  await fork.shows('dialog .problem');
  await fork.click('dialog button', 'aside');
  assert.doesNotMatch((await fork.shows('dialog', 'Done')).textContent, /UNAVAILABLE/);

  const attempts = [failure('UNAVAILABLE'), new Promise(() => {})];
  const page = open(t, '#/queues/mail', { ...queue, defineQueueGroup: () => attempts.shift() });
  await page.click('button', 'Pause…');
  await page.click('dialog button', 'Pause');
  await page.shows('dialog .problem');
  await page.click('dialog button', 'Pause');
  assert.doesNotMatch((await page.shows('dialog', 'Pausing…')).textContent, /UNAVAILABLE/);
});

test('malformed evidence of a fork is reported', async (t) => {
  const [hash, { origin }] = ['0'.repeat(64), node];
  const head = { origin, size: 1, root: hash, hlc: '0'.repeat(16), publicKey: hash, signature: hash + hash };
  const own = { id: hash, root: hash, path: [], head };
  const fork = { origin, seq: 0, size: 1, own, other: own, peer: 'b', foundAt: new Date(0), endedAt: null };
  const pageWith = (changes) => open(t, '#/compare/a/b', { 'query Compare': forked([{ ...fork, ...changes }]) });
  await pageWith({}).shows('.fork', 'Both sides have the same root.');
  for (const changes of [{ foundAt: 'never' }, { own: { ...own, root: 'x' } }, { other: { ...own, path: ['x'] } }]) {
    await pageWith(changes).shows('.problem', 'The response has an unknown format.');
  }
});
