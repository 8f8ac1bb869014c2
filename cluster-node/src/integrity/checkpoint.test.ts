import assert from 'node:assert/strict';
import { test } from 'node:test';
import { signerFromKey } from '../network/crypto/ed25519.ts';
import { signCheckpoint, signNote } from './checkpoint.ts';

/** The example key of golang.org/x/mod/sumdb/note, after the byte for its type. */
const signer = signerFromKey(Uint8Array.fromBase64('AYEKFALVFGyNhPJEMzD1QIDr+Y7hfZx09iUvxdXHKDFz').subarray(1));

test('signs the example of the reference implementation to the same bytes', () => {
  const text = "If you think cryptography is the answer to your problem,\nthen you don't know what your problem is.\n";
  const signature = 'x08go/ZJkuBS9UG/SffcvIAQxVBtiFupLLr8pAcElZInNIuGUgYN1FFYC2pZSNXgKvqfqdngotpRZb6KE6RyyBwJnAM=';
  assert.deepEqual(signNote(text, 'PeterNeumann', signer), {
    note: `${text}\n— PeterNeumann ${signature}\n`,
    verifierKey: 'PeterNeumann+c74f20a3+ARpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TW',
  });
});

test("a checkpoint names its log, and its signature the node's own origin", () => {
  const head = { origin: 'ab'.repeat(16), size: 20, root: new Uint8Array(32).fill(255), hlc: 1n };
  const lines = signCheckpoint(head, signer).note.split('\n');
  assert.deepEqual(lines.slice(0, 4), [`grapevine/${head.origin}`, '20', `${'/'.repeat(42)}8=`, '']);
  assert.match(lines[4], new RegExp(`^— grapevine/${signer.origin} [A-Za-z0-9+/]{91}=$`));
});
