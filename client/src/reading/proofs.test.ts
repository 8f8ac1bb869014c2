import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '../client-error.ts';
import { documents } from '../documents/documents.ts';
import { readProof } from './proofs.ts';

test('the proof of an erased message fails if that of its erasure cannot be read', async () => {
  const ask = async (document) => {
    if (document === documents.proof) return { inclusionProof: { entry: null } };
    throw new GrapevineError('UNAVAILABLE', 'No node responds.');
  };
  await assert.rejects(readProof(ask), { code: 'UNAVAILABLE' });
});
