/** Three hosts in memory, from their responses to the problems that an operator reads. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headlineOf, healthOf } from '@grapevine/shared/health/cluster-health.ts';
import { compareFiles } from './compare-files.ts';
import { compareHosts } from './compare-hosts.ts';

const hosts = ['a', 'b', 'c'];
const pairs = hosts.flatMap((one) => hosts.map((other) => [one, other]));
const ports = { gateway: 9080, 'bff-web': 8081, node: 7101 };
const plan = hosts.flatMap((host) =>
  Object.entries(ports).map(([role, port]) => {
    return {
      role,
      host,
      port,
      url: `http://${host}:${port}`,
      publicPort: 8443,
      name: role === 'node' ? `n${host}` : null,
    };
  }),
);
const key = (letters, ageMs = 60_000, option = 'secrets.clusterKeyFile') => {
  return { option, path: 'cluster.key', fingerprints: [...letters], ageMs };
};
const unknown = { trouble: null, damage: null, disk: null, pruning: null, agreement: null, unfitness: null };

/** `fault` returns how a request fails. The nodes of the hosts in `dead` are dead for the observer. */
async function healthAt(observer, { fault = () => false, reportOf = () => ({}), dead = [] }) {
  const checksOf = (from) =>
    plan.map((one) => {
      const kind = fault(from, one.host, one.port);
      return kind ? { ...one, kind, silentPort: one.port, trouble: `it is ${kind}` } : one;
    });
  const ask = async (url, path) => {
    const { host, port } = plan.find((one) => one.url === url);
    if (fault(observer, host, port)) throw new Error('no response');
    if (path === '/observations') return JSON.stringify(checksOf(host));
    const report = reportOf(host) && { processId: host, rejected: [], files: [], settings: [], ...reportOf(host) };
    return JSON.stringify({ version: '1', report });
  };
  const sources = { plan: () => plan, checkProcesses: async () => checksOf(observer), ask };
  const views = { voters: ['na', 'nb', 'nc'], deadPeers: dead.map((host) => `n${host}`), http: ':7101', udp: ':7201' };
  return healthOf({
    hosts: await compareHosts({ ...sources, processId: observer, hostName: observer, rotateAfterMs: 30_000 }),
    processes: checksOf(observer).map((one) => ({ trouble: null, ...one })),
    nodes: hosts.map((host) => {
      const reachable = !dead.includes(host) && !fault(observer, host, ports.node);
      return { ...unknown, ...views, name: `n${host}`, state: dead.includes(host) ? 'dead' : 'alive', reachable };
    }),
    consistency: { verdict: 'equal', pairs: [] },
    finding: { kind: 'checking' },
    gateways: [],
    groups: [],
  });
}

const otherSide = (observer, faulty) => hosts.filter((host) => (host === faulty) !== (observer === faulty));
const destroys = ({ problems }) => JSON.stringify(problems).includes('gone for good');

test('every observer blames the host with the wrong key, and gives up no data', async () => {
  for (const [observer, faulty] of pairs) {
    for (const ageMs of [0, 60_000]) {
      const reportOf = (host) => ({ files: [key(host === faulty ? 'x' : 'k', ageMs)] });
      const health = await healthAt(observer, { reportOf, dead: otherSide(observer, faulty) });
      assert.equal(headlineOf(health), `cluster.key differs on host ${faulty}`);
      assert.deepEqual(
        health.problems.map((one) => one.hosts),
        [[faulty]],
      );
      assert.ok(!destroys(health));
    }
  }
});

test('every observer names both ends of a blocked path, and who has seen it', async () => {
  for (const [from, to] of pairs.filter(([one, other]) => one !== other)) {
    for (const closed of [[9080], [8081], [7101], Object.values(ports)]) {
      for (const observer of hosts) {
        const fault = (one, other, port) => one === from && other === to && closed.includes(port) && 'unreachable';
        const health = await healthAt(observer, { fault });
        const { problems } = health;
        assert.equal(headlineOf(health), `Host ${from} does not reach ${to}`);
        assert.deepEqual(
          problems.map((one) => [one.hosts, one.observers]),
          [[[from, to].sort(), [from]]],
        );
      }
    }
  }
});

test('a host that is cut off is blamed from both sides, and only the majority advises to replace a node', async () => {
  for (const [observer, faulty] of pairs) {
    for (const kind of ['unreachable', 'rejected']) {
      const fault = (from, to) => (from === faulty) !== (to === faulty) && kind;
      const health = await healthAt(observer, { fault, dead: otherSide(observer, faulty) });
      assert.deepEqual(
        health.problems.map((one) => one.hosts),
        [[faulty]],
      );
      assert.ok(health.problems[0].details.includes(`it is ${kind}`));
      assert.equal(destroys(health), observer !== faulty && kind === 'unreachable');
    }
  }
});

test('lost large packets explain the handshakes that stall on the same path', async () => {
  const fault = (from, to, port) => (from === 'b') !== (to === 'b') && (port === 9080 ? 'large-packets' : 'stalled');
  for (const observer of hosts) {
    const { problems } = await healthAt(observer, { fault });
    assert.deepEqual(
      problems.map((one) => one.headline),
      ['Large packets get lost on the way to or from host b'],
    );
  }
});

test('a single process that is late with a large response is no sign of a wrong MTU', async () => {
  const fault = (from, to, port) => from === 'a' && to === 'b' && port === 9080 && 'large-packets';
  assert.doesNotMatch((await healthAt('a', { fault })).cause, /MTU/);
});

test('a change of keys is a problem only if it stays unfinished', async () => {
  const healthWith = (lists, ageMs) =>
    healthAt('a', { reportOf: (host) => ({ files: [key(lists.split(' ')[hosts.indexOf(host)], ageMs)] }) });
  for (const lists of ['on o o', 'on on on', 'no on on', 'no no no', 'n n no']) {
    const { problems, notes } = await healthWith(lists, 3_000_000);
    assert.deepEqual([problems, notes], [[], ['A change of cluster.key is under way.']]);
    assert.match((await healthWith(lists, 4_000_000)).cause, /^the rotation of cluster.key is unfinished/);
  }
  assert.equal(headlineOf(await healthWith('n n o', 14_000)), undefined);
  assert.equal(headlineOf(await healthWith('no no o', 16_000)), 'cluster.key differs on host c');
  assert.equal(headlineOf(await healthWith('x y z', 16_000)), 'cluster.key differs between hosts a, b and c');
});

test('a rejected file is a problem, and a bad or missing report is unchecked', async () => {
  const reports = { a: { rejected: [{ path: 'tls.key', flaw: 'empty' }] }, b: { files: 7 }, c: undefined };
  const { problems, unchecked, notes } = await healthAt('a', { reportOf: (host) => reports[host] });
  assert.deepEqual(
    problems.map((one) => one.headline),
    ['tls.key is empty on host a'],
  );
  assert.deepEqual(unchecked, ['The files of hosts b and c could not be checked.']);
  assert.deepEqual(notes, []);
});

test("a BFF's edge key is compared with the one that gateways have for its cell", () => {
  const differencesWith = (own) => {
    const edge = (letter, section) => key(letter, 60_000, `${section}.edgeKeyFile`);
    const files = [edge('g', 'secrets'), edge('e', 'gateway.cells.eu'), edge('u', 'gateway.cells.us'), key('u')];
    const gateway = { role: 'gateway', host: 'g', report: { files, settings: [] } };
    const bff = { role: 'bff-web', host: 'a', report: { files: [edge(own, 'secrets'), key('k')], settings: [] } };
    return compareFiles([gateway, bff], { cell: 'eu', rotateAfterMs: 30_000 }).map(({ option }) => option);
  };
  assert.deepEqual([differencesWith('e'), differencesWith('u')], [[], ['secrets.edgeKeyFile']]);
});

test('a host that is too busy to reach its own processes shows no wrong MTU', async () => {
  const late = (port) => (port === 9080 ? 'large-packets' : 'stalled');
  for (const fault of [
    (_from, to, port) => to === 'b' && late(port),
    (from, _to, port) => from === 'b' && late(port),
  ]) {
    const { problems } = await healthAt('b', { fault });
    assert.doesNotMatch(JSON.stringify(problems), /MTU/);
    assert.deepEqual(problems[0].hosts, ['b']);
  }
});

test('a gateway may have settings of its own, and files with other names', async () => {
  const healthWith = (list, option, usualPath, ownPath = usualPath) => {
    const copy = (letter, path) => ({ [list]: [{ ...key(letter, 60_000, option), path }] });
    return healthAt('a', { reportOf: (host) => (host === 'c' ? copy('x', ownPath) : copy('k', usualPath)) });
  };
  const { problems, notes } = await healthWith('settings', 'gateway.cors', 'grapevine.yaml');
  assert.deepEqual([problems, notes], [[], ['gateway.cors in grapevine.yaml differs on host c.']]);
  assert.deepEqual((await healthWith('files', 'gateway.auth.jwksFile', 'jwks.json', 'staff.json')).problems, []);
  for (const mistake of [
    ['files', 'gateway.auth.jwksFile', 'jwks.json', '/etc/jwks.json'],
    ['files', 'secrets.edgeKeyFile', 'edge.key', 'other.key'],
    ['settings', 'node.retention', 'grapevine.yaml'],
  ]) {
    assert.match(headlineOf(await healthWith(...mistake)), /differs on host c$/);
  }
});

test('the certificates of a host are listed once, without those of its gateway', async () => {
  const expiresAt = '2030-01-01T00:00:00.000Z';
  const certificates = ['node.tls', 'gateway.tls'].map((option) => ({ option, expiresAt }));
  const report = { processId: 'b', rejected: [], files: [], settings: [], certificates };
  const found = await compareHosts({
    plan: () => plan.filter(({ host }) => host === 'b'),
    checkProcesses: async () => [],
    ask: async () => JSON.stringify({ version: '1', report }),
    ...{ processId: 'a', hostName: 'a', rotateAfterMs: 30_000 },
  });
  assert.deepEqual(found.certificates, [{ host: 'b', option: 'node.tls', expiresAt }]);
});
