import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import process from 'node:process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { root } from '../../tools/runner/test-files.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

/** The check asks the default ports, so it runs in namespaces of its own, as in a container. */
const container = ['--user', '--map-root-user', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
/** Time for a start on a busy machine, which may have to build the bundles. */
const timeout = 180_000;

const script = `
  check() { "${process.execPath}" "${root}/deploy/healthcheck.mts"; }
  ip link set lo up
  "${root}/bin/grapevine.js" init --nodes 127.0.0.1 > /dev/null
  cd deployment/127.0.0.1
  mv jwks.json away
  "${root}/bin/grapevine.js" serve > log &
  until [ "$(check | grep -c ': ready')" = 4 ]; do sleep 0.5; done
  check || echo unhealthy
  mv away jwks.json
  until check > /dev/null; do sleep 0.5; done`;

test('the image is unhealthy until every configured service of serve runs', async () => {
  await using directory = await temporaryFolder();
  const options = { cwd: directory.path, timeout, killSignal: 'SIGKILL' };
  const { stdout } = await promisify(execFile)('unshare', [...container, 'sh', '-ec', script], options);
  assert.match(stdout, /^gateway: configured, but does not run\n.*\nunhealthy\n$/s);
});
