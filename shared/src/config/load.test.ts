import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { checkConfig } from './load.ts';

const directory = mkdtempSync(join(tmpdir(), 'grapevine-config-'));
after(() => rmSync(directory, { recursive: true }));
const file = join(directory, 'grapevine.yaml');

/** The problems of a file, each as `line:column message`. */
function problemsOf(text: string): string[] {
  writeFileSync(file, text);
  const { problems } = checkConfig({ file, environment: {} });
  return problems.map(({ place, message }) => `${place.slice(file.length + 1)} ${message}`);
}

test('all problems are reported at once, each with its line and column, also inside lists', () => {
  const problems = problemsOf(`gateway:
  routes:
    - name: good
      path: /a/**
      upstream: web
      scopes: public
    - name: bad
      path: /b
      upstream: wbe
      scopes: public
    - {name: worse, path: c, upstream: web, scopes: public}
  upstreams:
    web: ['http://127.0.0.1:1', 'http://127.0.0.1:2/path']
`);
  assert.deepEqual(problems.map((line) => line.split(' ')[0]).sort(), ['11:21', '13:33', '9:7']);
  assert.match(problems.join('\n'), /gateway\.routes\.1\.upstream: there is no upstream wbe/);
  assert.match(problems.join('\n'), /gateway\.routes\.2\.path: expected a path such as/);
  assert.match(problems.join('\n'), /gateway\.upstreams\.web\.1: expected scheme, host and port only/);
});

test('a text in the place of a list is one problem, however long it is', () => {
  const text = `gateway: {tls: {acme: {domains: ${'a'.repeat(101)}}}}`;
  assert.match(problemsOf(text).join('\n'), /^\S+ gateway\.tls\.acme\.domains: expected a list, found a string$/);
});

test('the error for an unknown upstream lists the configured ones', () => {
  const text = 'gateway:\n  routes:\n    - {name: a, path: /, upstream: wbe, scopes: public}\n';
  assert.deepEqual(problemsOf(text), [
    '3:26 gateway.routes.0.upstream: there is no upstream wbe; expected one of web, mobile, service',
  ]);
});

test('an upstream at the metadata address of a cloud is rejected', () => {
  const text = (url: string): string => `gateway:\n  upstreams:\n    web: ['${url}']\n`;
  for (const url of ['http://169.254.169.254', 'http://0xa9fea9fe', 'http://[fe80::1]', 'http://[::ffff:a9fe:a9fe]']) {
    assert.match(problemsOf(text(url)).join(), /^3:\d+ gateway\.upstreams\.web.*: .*link-local or metadata/, url);
  }
  assert.deepEqual(problemsOf(text('http://10.0.0.1')), []);
});

test('the error for an address without http:// or https:// says so', () => {
  assert.deepEqual(problemsOf('webhooks: {gateway: "127.0.0.1:8080"}'), [
    '1:12 webhooks.gateway: expected a URL that begins with http:// or https://',
  ]);
});

test('the address of a Redis server is a URL, and certificates need TLS', () => {
  const problemOf = (redis: string): string => problemsOf(`gateway: {rateLimit: {redis: ${redis}}}`).join('\n');
  for (const url of ['/run/redis.sock', 'unix:///run/redis.sock', '127.0.0.1:6379', 'redis.example.org']) {
    assert.match(problemOf(`{url: '${url}'}`), /^\S+ gateway\.rateLimit\.redis\.url: expected redis:\/\/host:port.*$/);
  }
  assert.match(problemOf(`{url: 'redis://a', tls: {caFile: ca.pem}}`), /redis\.tls: expected rediss:\/\//);
  assert.equal(problemOf(`{url: 'rediss://edge@a', tls: {caFile: ca.pem}}`), '');
});

test('the wildcard address works in every usual notation, with and without quotes', () => {
  for (const text of ['0.0.0.0', "'::'", "'[::]'", '[::]']) {
    assert.deepEqual(problemsOf(`node: {host: ${text}}\ngateway: {host: ${text}}\n`), [], text);
  }
  for (const text of ['::', '[::]']) {
    const { config } = checkConfig({ environment: { GRAPEVINE_NODE__HOST: text, GRAPEVINE_BFF_WEB__HOST: text } });
    assert.deepEqual([config?.node.host, config?.bffWeb.host], ['::', '::'], text);
  }
});

test('a retention rule that nodes could not agree on is rejected, with the reason', () => {
  const rule = (more: string): string => `node: {retention: [{topics: a, keep: newest-per-key${more}}]}\n`;
  assert.deepEqual(problemsOf(rule(', maxAgeSeconds: 60')), []);
  assert.match(
    problemsOf(rule(', maxBytes: 5000000')).join(),
    /^1:\d+ node\.retention\.0\.maxBytes: .*use maxAgeSeconds$/,
  );
});

test('addresses that no process can use are rejected by the check', () => {
  const host = 'expected an address of this machine, 0.0.0.0 or :: for all, or a host name';
  assert.deepEqual(problemsOf('node: {host: 224.0.0.1}\n'), [`1:8 node.host: ${host}`]);
  assert.deepEqual(problemsOf('gateway: {adminHost: 255.255.255.255}\n'), [`1:11 gateway.adminHost: ${host}`]);
  assert.deepEqual(problemsOf('node: {seeds: ["0.0.0.0:7201", "node-2:0", "[::1]:7201"]}\n'), [
    '1:16 node.seeds.0: found the host "0.0.0.0", expected a host name or the IP address of one machine.',
    '1:32 node.seeds.1: found the port 0, expected 1 to 65535.',
  ]);
  for (const server of ['999.1.1.1', '127.0.0.1:70000']) {
    assert.deepEqual(problemsOf(`node: {registry: {kind: dns, name: a, servers: ["${server}"]}}\n`), [
      '1:49 node.registry.servers.0: expected an IP address, or one with a port',
    ]);
  }
});

test('numbers and booleans may be quoted; other text is rejected with the expected type', () => {
  writeFileSync(
    file,
    'gateway: {workers: "2", port: "8080 ", retry: {budgetRatio: "0.5"}}\nbffWeb: {persistedOnly: "true"}\n',
  );
  const { config, problems } = checkConfig({ file, environment: {} });
  assert.deepEqual(problems, []);
  const { workers, port, retry } = config?.gateway ?? assert.fail();
  assert.deepEqual([workers, port, retry.budgetRatio, config?.bffWeb.persistedOnly], [2, 8_080, 0.5, true]);
  assert.deepEqual(problemsOf('gateway: {workers: two}\n'), [
    '1:11 gateway.workers: expected "auto" or a number, found "two"',
  ]);
  assert.deepEqual(problemsOf('node: {name: "5"}\ngateway: {port: "99999"}\n'), [
    '2:11 gateway.port: expected at most 65535, found 99999',
  ]);
});

test('UTF-8 and UTF-16 files are accepted; the error for any other encoding names the line', () => {
  const text = 'gateway:\r\n  auth: {issuer: "https://jose\u0301.example"}\r\n';
  for (const bytes of [Buffer.from(`\ufeff${text}`), Buffer.from(`\ufeff${text}`, 'utf16le')]) {
    writeFileSync(file, bytes);
    assert.equal(checkConfig({ file, environment: {} }).config?.gateway.auth.issuer, 'https://jos\u00e9.example');
  }
  writeFileSync(file, Buffer.from('gateway:\n  auth: {issuer: "jos\u00e9"}\n', 'latin1'));
  assert.throws(() => checkConfig({ file, environment: {} }), /line 2 is not UTF-8/);
});

test('origins of any scheme are accepted and normalized to the form that browsers send', () => {
  const originOf = (origin: string): string | undefined =>
    checkConfig({ environment: { GRAPEVINE_GATEWAY__CORS__ORIGINS: JSON.stringify([origin]) } }).config?.gateway.cors
      ?.origins[0];
  const same = ['*', 'https://app.example', 'http://[::1]:3000', 'capacitor://localhost', 'chrome-extension://abc'];
  for (const origin of same) assert.equal(originOf(origin), origin);
  assert.equal(originOf('https://App.Example:443/'), 'https://app.example');
  assert.equal(originOf('https://b\u00fccher.example'), 'https://xn--bcher-kva.example');
  for (const origin of ['null', 'localhost', 'https://a.example/path', 'https://*.example', 'https://a@b.example']) {
    assert.equal(originOf(origin), undefined, origin);
  }
});

test('mistakes in the YAML of the file and of variables are reported with their place', () => {
  assert.match(problemsOf('gateway:\n  cors: {origins: [*.example.org]}\n').join(), /^2:20 this alias has no anchor/);
  for (const text of ['*.example.org', '!data', '&data', '"data', '[a, b']) {
    const { problems } = checkConfig({ environment: { GRAPEVINE_NODE__DATA_DIR: text } });
    assert.equal(problems[0]?.place, 'GRAPEVINE_NODE__DATA_DIR', text);
  }
  assert.equal(checkConfig({ environment: { GRAPEVINE_NODE__DATA_DIR: '@data' } }).config?.node.dataDir, '@data');
});

test('a problem is placed at the variable that caused it, also above or below the option that it names', () => {
  const placesOf = (text: string, environment) =>
    checkConfig({ file: 'g.yaml', text, environment }).problems.map(({ place }) => place);
  const text = 'gateway:\n  port: 1\n';
  for (const variable of ['GRAPEVINE_GATWAY__PORT', 'GRAPEVINE_GATEWAY__CACH__MAX_BYTES', 'GRAPEVINE_GATEWAY__CACHE']) {
    assert.deepEqual(placesOf(text, { [variable]: '{maxBytse: 1}' }), [variable]);
  }
  assert.deepEqual(placesOf('\ngatway: {}\n', { GRAPEVINE_GATWAY__PORT: '1' }), ['g.yaml:2:1']);
  assert.deepEqual(placesOf('gateway: {prot: 1}\n', { GRAPEVINE_GATEWAY__PORT: '1' }), ['g.yaml:1:11']);
});

test('a variable sets only its own option, also in a section that the file shares by an alias', () => {
  const text = `bffMobile: &bff {lingerMs: 5}
bffService: *bff
webhooks:
  endpoints:
    shop: &shop {url: 'https://a.example', topics: [a], secrets: [${'A'.repeat(32)}], headers: {accept: a}}
    other: {<<: *shop, url: 'https://b.example', headers: &headers {accept: b}}
    third: {<<: *shop, headers: *headers}
`;
  const environment = {
    GRAPEVINE_BFF_MOBILE__PORT: '1',
    GRAPEVINE_WEBHOOKS__ENDPOINTS__OTHER__HEADERS__AUTHORIZATION: 'hush',
  };
  const { bffMobile, bffService, webhooks } = checkConfig({ text, environment }).config;
  assert.deepEqual(
    Object.values(webhooks.endpoints).map(({ headers }) => headers),
    [{ accept: 'a' }, { accept: 'b', authorization: 'hush' }, { accept: 'b' }],
  );
  assert.deepEqual([bffMobile.port, bffMobile.lingerMs, bffService.port], [1, 5, 8_083]);
});

test('the variable of an option overrides that of its section, in any order', () => {
  const variables = (maxAge: string) => [
    ['GRAPEVINE_GATEWAY__CORS', '{origins: ["*"], maxAgeSeconds: 1}'],
    ['GRAPEVINE_GATEWAY__CORS__MAX_AGE_SECONDS', maxAge],
  ];
  for (const order of [(list) => list, (list) => list.toReversed()]) {
    const check = (maxAge: string) => checkConfig({ environment: Object.fromEntries(order(variables(maxAge))) });
    assert.equal(check('2').config?.gateway.cors?.maxAgeSeconds, 2);
    assert.equal(check('-1').problems[0]?.place, 'GRAPEVINE_GATEWAY__CORS__MAX_AGE_SECONDS');
  }
});

test('a variable below a list takes effect, or is rejected', () => {
  const text = "gateway: {upstreams: {shop: ['http://127.0.0.1:1']}}";
  const shop = 'GRAPEVINE_GATEWAY__UPSTREAMS__SHOP';
  const check = (name: string, value: string) =>
    checkConfig({ file: 'g.yaml', text, environment: { [`${shop}__${name}`]: value } });
  const url = 'http://127.0.0.1:2';
  assert.deepEqual(check('INSTANCES', `['${url}']`).config?.gateway.upstreams.shop, { instances: [url] });
  assert.deepEqual(check('0', url).config?.gateway.upstreams.shop, [url]);
  for (const name of ['STICKY', 'LENGTH', '4000000000']) {
    assert.equal(check(name, 'cookie').problems[0]?.place, `${shop}__${name}`);
  }
});

test('ids of digits stay text in variables with a list or a section', () => {
  const id = '012345678901234567890';
  for (const list of [`[${id}, b]`, `- ${id}\n- b`]) {
    const environment = {
      GRAPEVINE_GATEWAY__AUTH__AUDIENCE: list,
      GRAPEVINE_GATEWAY__AUTH__CLAIMS: '{require: {azp: 17}}',
    };
    const auth = checkConfig({ environment }).config?.gateway.auth;
    assert.deepEqual([auth?.audience, auth?.claims.require], [[id, 'b'], { azp: '17' }]);
  }
});

test('numbers and booleans may also be quoted in options with several forms, or with fixed values', () => {
  const written = (as) => {
    const dns = { kind: 'dns', name: '5', port: as(80) };
    const upstreams = { a: dns, b: { instances: { ...dns, family: as(6) }, actsForCaller: as(true) } };
    const options = { gateway: { upstreams }, bffWeb: { gatewayMetrics: dns }, archive: { replicas: as(3) } };
    return checkConfig({ text: JSON.stringify(options), environment: {} });
  };
  assert.deepEqual(written(String).problems, []);
  assert.deepEqual(written(String).config, written((value) => value).config);
});

test('an underscore in a variable stands for the hyphen in a name that exists', () => {
  const route = { direction: 'out', topics: ['a'], redis: { url: 'redis://a', key: 'a' } };
  const text = JSON.stringify({ bridge: { routes: { 'orders-eu-2': route } } });
  const variable = 'GRAPEVINE_BRIDGE__ROUTES__ORDERS_EU_2__REDIS__PASSWORD';
  const { config } = checkConfig({ text, environment: { [variable]: 'hush' } });
  assert.equal(config.bridge.routes['orders-eu-2'].redis.password, 'hush');
  assert.equal(checkConfig({ text, environment: { [variable]: '[]' } }).problems[0].place, variable);
});

test('a subject with an empty part is refused, because all its copies would be dead letters', () => {
  const problemsOf = (subject) => {
    const route = { direction: 'out', topics: ['a'], nats: { servers: ['nats://a'], stream: 'A', subject } };
    return checkConfig({ text: JSON.stringify({ bridge: { routes: { a: route } } }), environment: {} }).problems;
  };
  assert.deepEqual(problemsOf('a.{topic}'), []);
  for (const subject of ['a..{topic}', '.a', '{topic}.']) assert.match(JSON.stringify(problemsOf(subject)), /empty/);
});

const routeWith = (options: string): string =>
  `gateway:\n  extraRoutes:\n    - {name: a, path: /a, upstream: web, scopes: public, ${options}}\n`;

test('answerHeaders is another name for responseHeaders, in the file and in variables', () => {
  const routeOf = (options, environment = {}) =>
    checkConfig({ text: routeWith(options), environment }).config.gateway.extraRoutes[0];
  const expected = routeOf('responseHeaders: {remove: [x-debug]}');
  assert.deepEqual(expected.responseHeaders, { set: {}, remove: ['x-debug'] });
  assert.deepEqual(routeOf('answerHeaders: {remove: [x-debug]}'), expected);
  for (const name of ['RESPONSE_HEADERS', 'ANSWER_HEADERS']) {
    assert.deepEqual(routeOf('', { [`GRAPEVINE_GATEWAY__EXTRA_ROUTES__0__${name}__REMOVE`]: '[x-debug]' }), expected);
  }
});

test('a mistake in answerHeaders is reported under that name', () => {
  assert.match(
    problemsOf(routeWith('answerHeaders: {remove: [host]}')).join('\n'),
    /^3:83 gateway\.extraRoutes\.0\.answerHeaders\.remove\.0: .* cannot be rewritten$/,
  );
});

test('a route cannot have both answerHeaders and responseHeaders', () => {
  const message =
    'gateway.extraRoutes.0.answerHeaders: is another name for responseHeaders, which is also set; keep only responseHeaders';
  assert.deepEqual(problemsOf(routeWith('answerHeaders: {}, responseHeaders: {}')), [`3:58 ${message}`]);
  const place = 'GRAPEVINE_GATEWAY__EXTRA_ROUTES__0__ANSWER_HEADERS__REMOVE';
  const { problems } = checkConfig({ text: routeWith('responseHeaders: {}'), environment: { [place]: '[x-debug]' } });
  assert.deepEqual(problems, [{ place, message }]);
});
