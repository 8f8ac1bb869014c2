/** Tests that a browser uses HTTP/2 for the console and for event streams, with all services in one process. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { CertificateAuthority } from '../../fixtures/certificates.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import { startBrowser } from '../operations/console/browser.ts';
import { ConsolePage } from '../operations/console/console-page.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

const tabs = 7;
const streams = 30;

/**
 * Opens event streams in a page, and resolves with the version of HTTP when each has received the message that the page
 * then publishes. By HTTP/1.1 the seventh would wait for ever.
 */
const subscribe = `async ({ token, streams }) => {
  const send = (query, accept) => fetch('/web/graphql', {
    method: 'POST',
    headers: { authorization: 'Bearer ' + token, 'content-type': 'application/json', accept },
    body: JSON.stringify({ query }),
  });
  const readers = await Promise.all(Array.from({ length: streams }, async () => {
    const response = await send('subscription { messageAdded(topic: "tabs") { message { body } } }', 'text/event-stream');
    return response.body.pipeThrough(new TextDecoderStream()).getReader();
  }));
  const arrived = readers.map(async (reader) => {
    for (let text = ''; !text.includes('hello');) {
      const { value, done } = await reader.read();
      if (done) throw new Error('the stream ended: ' + text);
      text += value;
    }
  });
  await send('mutation { publish(input: { topic: "tabs", body: "hello" }) { heldBy } }', 'application/json');
  await Promise.all(arrived);
  return performance.getEntriesByType('navigation')[0].nextHopProtocol;
}`;

test('seven tabs of the console and 30 event streams share a connection', async () => {
  const { path } = resources.use(await temporaryFolder());
  const { certFile, keyFile } = new CertificateAuthority(path, 'authority').issue('edge');
  const environment = { GRAPEVINE_GATEWAY__TLS: JSON.stringify({ certFile, keyFile }) };
  const cluster = resources.adopt(await startCluster({ dataDir: path, single: true, environment }), stopCluster);
  const browser = resources.adopt(await startBrowser(), (one) => one.close());
  const profile = await browser.newContext({ ignoreHTTPSErrors: true });
  const pages = await Promise.all(Array.from({ length: tabs }, () => ConsolePage.openIn(profile, cluster)));
  for (const { page, complaints } of pages) {
    await page.locator('.verdict').waitFor();
    assert.deepEqual(complaints, []);
  }
  const [first] = pages;
  const version = await first?.page.evaluate<string>(
    `(${subscribe})(${JSON.stringify({ token: cluster.tokens.web, streams })})`,
  );
  assert.equal(version, 'h2');
});
