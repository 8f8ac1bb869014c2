import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { type RunningGateway, startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

let gateway: RunningGateway;
let authorization: string;
before(async () => {
  gateway = await startRunningGateway({});
  authorization = `Bearer ${await gateway.token({ expiresIn: 86_400 })}`;
});
after(() => gateway.stop());

/** Sends a request with curl. Returns the body, the version of HTTP and the status. */
async function curl(path: string, ...options: string[]): Promise<string> {
  const fixed = ['--silent', '--write-out', ' %{http_version} %{http_code}', '--header'];
  const all = [...fixed, `Authorization: ${authorization}`, ...options, gateway.url + path];
  return (await promisify(execFile)('curl', all)).stdout;
}

test('both versions of HTTP use the same port', async () => {
  assert.equal(await curl('/web/x', '--http2-prior-knowledge'), '{"ok":true} 2 200');
  assert.equal(await curl('/web/x', '--http1.1'), '{"ok":true} 1.1 200');
  // Without TLS, curl asks for an upgrade to HTTP/2, which RFC 9113 no longer contains.
  assert.equal(await curl('/web/x', '--http2'), '{"ok":true} 1.1 200');
});

test('an interim response may have a header called constructor', async () => {
  gateway.web.respondWith((_request, response) => {
    response.writeEarlyHints({ link: '</a>; rel=preload', constructor: 'x' });
    response.end('ok');
  });
  assert.equal(await curl('/web/x', '--http2-prior-knowledge'), 'ok 2 200');
});
