import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFile, readFile, rename, truncate, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { filesHeader } from '@grapevine/shared/contracts/cluster/health-headers.ts';
import { Agent, fetch } from 'undici';
import { parseDocument } from 'yaml';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { grapevine, spawnGrapevine } from '../command.ts';

/** Time for a start on a busy machine, which may have to build the bundles. */
const startMs = 120_000;

/** Writes the directory of a host with all roles, on reserved ports. */
async function initHost(out: string, base: number): Promise<string> {
  const file = `${out}/127.0.0.1/grapevine.yaml`;
  await grapevine('init', '--out', out, '--nodes', '127.0.0.1');
  const document = parseDocument(await readFile(file, 'utf8'));
  const ports = {
    node: { httpPort: base - 979, udpPort: base - 879 },
    bffWeb: { port: base + 1 },
    bffMobile: { port: base + 2 },
    bffService: { port: base + 3 },
    gateway: { port: base, adminPort: base + 1_000 },
  };
  for (const [section, options] of Object.entries(ports)) {
    for (const [name, port] of Object.entries(options)) document.setIn([section, name], port);
  }
  await writeFile(file, String(document));
  assert.equal((await grapevine('init', '--out', out)).ending, 0);
  return file;
}

function start(...args: string[]) {
  const { child, ended } = spawnGrapevine(args);
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => {
    const { name, msg, reason = '' } = JSON.parse(line);
    lines.push(`${name} ${msg} ${reason}`.trim());
  });
  child.stderr.on('data', (text) => lines.push(String(text)));
  const stop = () => child.kill('SIGTERM') && ended;
  const logs = (pattern: RegExp) =>
    until(`the log has ${pattern}`, () => lines.some((line) => pattern.test(line)), startMs).catch((cause) => {
      throw new Error(lines.join('\n'), { cause });
    });
  return { child, lines, logs, stop, [Symbol.asyncDispose]: async () => void (await stop()) };
}

test('serve continues with the data of separate services, survives failing roles, and stops in order', async () => {
  await using directory = await temporaryFolder();
  const base = await freeBasePort(1);
  const file = await initHost(directory.path, base);
  const host = `${directory.path}/127.0.0.1`;
  await using dispatcher = Object.assign(new Agent({ connect: { ca: await readFile(`${host}/ca.pem`) } }), {
    [Symbol.asyncDispose]: () => dispatcher.destroy(),
  });
  const key = async () => {
    const scope = ['--scope', 'messages:read messages:write'];
    const { stdout } = await grapevine('api-key', '--data-dir', directory.path, ...scope);
    await grapevine('init', '--out', directory.path);
    return { 'x-api-key': stdout.trim(), 'content-type': 'application/json' };
  };
  const call = async (port: number, path: string, init = {}) => {
    const response = await fetch(`https://127.0.0.1:${port}${path}`, { ...init, dispatcher });
    return `${response.status} ${await response.text()}`;
  };
  const topic = '/mobile/v1/topics/news/messages';
  {
    const headers = await key();
    await using node = start('node', '--config', host);
    await using bff = start('bff-mobile', '--config', host);
    await using gateway = start('gateway', '--config', host);
    for (const service of [node, bff, gateway]) await service.logs(/ ready$/);
    const publish = { method: 'POST', headers, body: JSON.stringify({ body: 'before the move' }) };
    await until('a publish succeeds', async () => (await call(base, topic, publish)).startsWith('201'), startMs);
  }

  // The first start with this database crashes. The supervisor of the host then starts it again.
  const database = `${host}/data/db/data.mdb`;
  const sound = await readFile(database);
  await truncate(database, 3 * 4_096);
  assert.match(String((await grapevine('serve', '--config', file)).ending), /^SIG(BUS|SEGV)$/);
  const squatter = createServer((socket) => socket.destroy()).listen(base + 1, '127.0.0.1');
  await once(squatter, 'listening');
  await using serve = start('serve', '--config', file);
  await serve.logs(/^serve ready$/).finally(() => squatter.close());
  await serve.logs(/^bff-web cannot start; trying again .*PORT_TAKEN/);
  await serve.logs(/^127-0-0-1 cannot start; trying again .*DATA_DAMAGED/);
  assert.match(await call(base + 2, '/healthz'), /^200/);
  assert.match(await call(base + 2, '/readyz'), /^503/);

  await writeFile(`${database}.sound`, sound);
  await rename(`${database}.sound`, database);
  await serve.logs(/^bff-web ready$/);
  await serve.logs(/^127-0-0-1 ready$/);
  const headers = await key();
  serve.child.kill('SIGHUP');
  await until('the message is read', async () => /before the move/.test(await call(base, topic, { headers })), startMs);
  const services = new Set((await call(base + 1, '/metrics')).match(/service="[^"]*"/g));
  assert.deepEqual([...services], ['service="bff-web"']);

  await appendFile(file, `webhooks: {port: ${base + 4}, gateway: 'https://127.0.0.1:${base}'}\n`);
  await serve.logs(/^webhooks ready$/);

  assert.equal(await serve.stop(), 0, serve.lines.join('\n'));
  const steps = serve.lines.flatMap((line) => /^\S+ stop(ping|ped)/.exec(line.replace(/^bff-\w+/, 'bff'))?.[0] ?? []);
  const layers = ['webhooks', 'gateway', 'bff', '127-0-0-1'].flatMap((name) => [`${name} stopping`, `${name} stopped`]);
  assert.deepEqual(
    steps.filter((step, i) => step !== steps[i - 1]),
    ['serve stopping', ...layers],
  );
});

test('a host that gets its node while it runs rejects only a configuration with another name', async () => {
  await using directory = await temporaryFolder();
  const base = await freeBasePort(1);
  const file = await initHost(directory.path, base);
  const complete = await readFile(file, 'utf8');
  const withoutNode = parseDocument(complete);
  withoutNode.delete('node');
  await writeFile(file, String(withoutNode));
  await using serve = start('serve', '--config', file);
  await serve.logs(/^serve ready$/);
  const flaws = async () => {
    const response = await fetch(`http://127.0.0.1:${base + 1_000}/healthz`, { headers: { [filesHeader]: '1' } });
    return JSON.parse(await response.text()).report.rejected.map(({ flaw }) => flaw);
  };

  serve.lines.length = 0;
  await writeFile(file, complete);
  await serve.logs(/ ready$/);
  assert.deepEqual(await flaws(), []);

  await writeFile(file, complete.replace('name: 127-0-0-1', 'name: other'));
  assert.deepEqual(await flaws(), ['meant for another host']);
});

test('serve fails if its configuration has no service, or none can start', async () => {
  await using directory = await temporaryFolder();
  for (const [text, message] of [
    ['log: {level: info}', /^serve: .* needs one of the sections node, /],
    ['bffMobile: {port: 0}', /^serve: .*\.key.*CONFIG_INVALID/],
  ]) {
    await writeFile(`${directory.path}/grapevine.yaml`, text);
    const { ending, stderr } = await grapevine('serve', '--config', directory.path);
    assert.equal(ending, 1);
    assert.match(stderr, message);
  }
});
