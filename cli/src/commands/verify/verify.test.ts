import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MessageProof } from '@grapevine/shared/contracts/cluster/proof.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hlcToHex } from '@grapevine/shared/log/hlc.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { fakeGateway, runCommand, sendJson } from '../command.fixture.ts';

/** Returns a proof for the only entry of a log. */
function proofOf(name: string): MessageProof {
  const { segment, leafHashes } = new OriginLog(name).segment([{ topic: 'news', author: 'ann' }]);
  const { head, records } = segment;
  const [record] = records;
  assert.ok(record?.kind === 'entry');
  return {
    id: toHex(leafHashes),
    origin: segment.origin,
    seq: 0,
    treeSize: 1,
    path: [],
    entry: record.bytes.toBase64(),
    head: {
      origin: head.origin,
      size: head.size,
      root: toHex(head.root),
      hlc: hlcToHex(head.hlc),
      publicKey: toHex(head.publicKey),
      signature: toHex(head.signature),
    },
  };
}

async function verify(id: string, inclusionProof: MessageProof | null, ...options: string[]) {
  await using gateway = await fakeGateway((_request, response) =>
    sendJson(response, 200, { data: { inclusionProof } }),
  );
  return await runCommand(['verify', id, ...options, ...gateway.target]);
}

const proof = proofOf('one');
const takenOnTrust = ['origin', 'history'];

test('a valid proof is printed with every step and its result', async () => {
  const { code, stdout } = await verify(proof.id.toUpperCase(), proof);
  assert.equal(code, 0);
  assert.equal(stdout.match(/^✔ /gm)?.length, 7);
  assert.match(stdout, new RegExp(`\nvalid: entry 0 of origin ${proof.origin}, by ann in news\n$`));
  const json = JSON.parse((await verify(proof.id, proof, '--json')).stdout);
  assert.deepEqual(json, {
    valid: true,
    origin: proof.origin,
    seq: 0,
    topic: 'news',
    author: 'ann',
    content: 'shown',
    takenOnTrust,
  });
});

test('without content and erasure, only the position is proven', async () => {
  const { code, stdout } = await verify(proof.id, { ...proof, entry: null });
  assert.equal(code, 5);
  assert.equal(stdout.match(/^✔ /gm)?.length, 5);
  assert.match(stdout, new RegExp(`\ncontent not shown: entry 0 of origin ${proof.origin}, `));
  const json = JSON.parse((await verify(proof.id, { ...proof, entry: null }, '--json')).stdout);
  assert.deepEqual(json, { valid: true, origin: proof.origin, seq: 0, content: 'not-shown', takenOnTrust });
});

test('an invalid proof names the failed step, with exit code 1', async () => {
  const forged = { ...proof, head: { ...proof.head, signature: '00'.repeat(64) } };
  const { code, stdout } = await verify(proof.id, forged);
  assert.equal(code, 1);
  assert.match(stdout, /^✘ the origin signed the head: .*\nnot valid\n$/);
  const json = await verify(proof.id, forged, '--json');
  assert.equal(json.code, 1);
  assert.equal(JSON.parse(json.stdout).step, 'signature');
});

test('a valid proof of another message is rejected', async () => {
  const { code, stdout } = await verify(proof.id, proofOf('two'));
  assert.equal(code, 1);
  assert.match(stdout, /✘ the id is the hash of the message: The proof is for /);
});

test('an unknown message and a malformed id are errors', async () => {
  const unknown = await verify(proof.id, null);
  assert.equal(unknown.code, 1);
  assert.match(unknown.stderr, /none of the replicas that responded has a message/);
  const malformed = await runCommand(['verify', 'xyz']);
  assert.equal(malformed.code, 64);
  assert.match(malformed.stderr, /xyz is not a message id; expected 64 hexadecimal digits/);
});
