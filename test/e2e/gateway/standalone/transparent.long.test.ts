/** Other people's programs work behind `gateway --to URL --transparent`, without further options. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { endWithThisProcess } from '../../../fixtures/started-processes.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { ask } from '../../../gateway/support/ask.ts';
import { startGateway } from './gateway-command.ts';

const content = randomBytes(20_000_000);
/** The gateway's usual timeout is 30 s. */
const silenceMs = 55_000;

/** The programs read none of the user's settings. */
const within = (folder, variables = {}) => ({
  cwd: folder,
  env: { PATH: process.env.PATH, HOME: folder, ...variables },
});
const commandIn = (folder, program, variables) => async (line) =>
  (await promisify(execFile)(program, line.split(' '), within(folder, variables))).stdout;

async function proxyTo(t, folder, port) {
  return (await startGateway(t, folder, ['--to', `http://127.0.0.1:${port}`, '--transparent'])).url;
}

async function listen(t, handler) {
  const server = createServer(handler).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return server.address().port;
}

/** Git's own server is a CGI program. */
const gitBackend = (folder) => async (request, response) => {
  const [path, query = ''] = request.url.split('?');
  const variables = {
    GIT_PROJECT_ROOT: folder,
    GIT_HTTP_EXPORT_ALL: '1',
    REMOTE_USER: 'test',
    REQUEST_METHOD: request.method,
    PATH_INFO: path,
    QUERY_STRING: query,
    CONTENT_TYPE: request.headers['content-type'],
  };
  const child = spawn('git', ['http-backend'], within(folder, variables));
  request.pipe(child.stdin);
  const output = await buffer(child.stdout);
  const headLength = output.indexOf('\r\n\r\n');
  const headers = output.toString('latin1', 0, headLength).split(/\r\n|: /);
  response.writeHead(200, headers).end(output.subarray(headLength + 4));
};

/** Serves the subfolder `served`, and returns the port. */
async function serveByRclone(t, folder, line) {
  const port = await lastingPort();
  await mkdir(`${folder}/served`);
  const args = `serve ${line} served --addr 127.0.0.1:${port}`.split(' ');
  const child = spawn('rclone', args, { ...within(folder), stdio: 'ignore' });
  endWithThisProcess(child, 'SIGKILL');
  t.after(() => child.kill() && once(child, 'exit'));
  await until('rclone listens', () => ask(`http://127.0.0.1:${port}`));
  return port;
}

/** Uploads, renames, downloads and deletes a file. A retry would hide a failure. */
async function useRemote(folder, remote, settings) {
  const rclone = commandIn(folder, 'rclone', { RCLONE_RETRIES: '1', RCLONE_LOW_LEVEL_RETRIES: '1', ...settings });
  await writeFile(`${folder}/large`, content);
  await rclone(`mkdir ${remote}files`);
  await rclone(`copyto large ${remote}files/a;b --header-upload x-amz-meta-user_id:7`);
  await rclone(`moveto ${remote}files/a;b ${remote}files/é`);
  assert.equal(await rclone(`lsf ${remote}files`), 'é\n');
  await rclone(`copyto ${remote}files/é copy`);
  assert.ok(content.equals(await readFile(`${folder}/copy`)));
  await rclone(`purge ${remote}files`);
  assert.deepEqual(await readdir(`${folder}/served`), []);
}

describe('behind a transparent gateway', { concurrency: true }, () => {
  test('a response may be silent for 55 s, before its head or within its body', async (t) => {
    await using folder = await temporaryFolder();
    const port = await listen(t, ({ method }, response) => {
      if (method === 'GET') response.write('first ');
      const timer = setTimeout(() => response.end('last'), silenceMs);
      response.once('close', () => clearTimeout(timer));
    });
    const url = await proxyTo(t, folder.path, port);
    const responses = await Promise.all([ask(url), ask(url, { method: 'POST' })]);
    assert.deepEqual(
      responses.map(({ body }) => body),
      ['first last', 'last'],
    );
  });

  test('git pushes and clones 20 MB', async (t) => {
    await using folder = await temporaryFolder();
    const url = await proxyTo(t, folder.path, await listen(t, gitBackend(folder.path)));
    const git = commandIn(folder.path, 'git');
    await git('init --bare --initial-branch main served.git');
    await git('init --initial-branch main work');
    await writeFile(`${folder.path}/work/large`, content);
    await git('-C work add large');
    await git('-C work -c user.name=test -c user.email=test@example.org commit --message large');
    await git(`-C work push ${url}/served.git main`);
    await git(`clone ${url}/served.git copy`);
    assert.ok(content.equals(await readFile(`${folder.path}/copy/large`)));
  });

  test("rclone's S3 server accepts signed requests, with an upload in parts", async (t) => {
    await using folder = await temporaryFolder();
    const port = await serveByRclone(t, folder.path, 's3 --auth-key test,secret');
    await useRemote(folder.path, ':s3:', {
      RCLONE_S3_PROVIDER: 'Rclone',
      RCLONE_S3_ENDPOINT: await proxyTo(t, folder.path, port),
      RCLONE_S3_ACCESS_KEY_ID: 'test',
      RCLONE_S3_SECRET_ACCESS_KEY: 'secret',
      RCLONE_S3_UPLOAD_CUTOFF: '5M',
    });
  });

  test("rclone's WebDAV server gets its password and its methods", async (t) => {
    await using folder = await temporaryFolder();
    const port = await serveByRclone(t, folder.path, 'webdav --user test --pass secret');
    await useRemote(folder.path, ':webdav:', {
      RCLONE_WEBDAV_URL: await proxyTo(t, folder.path, port),
      RCLONE_WEBDAV_USER: 'test',
      RCLONE_WEBDAV_PASS: (await commandIn(folder.path, 'rclone')('obscure secret')).trim(),
    });
  });
});
