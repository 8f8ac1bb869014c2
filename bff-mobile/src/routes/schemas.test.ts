import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { post, startMobile } from '../mobile.fixture.ts';

test('schemas work while some nodes are of a release without them', async () => {
  const mobile = await startMobile();
  try {
    for (const node of mobile.cluster.nodes.slice(1)) node.failure = new GrapevineError('NOT_FOUND', 'no such path');
    const order = { type: 'object' };
    const requests = {
      set: ['/schemas/orders%2F*', { ...post(order), method: 'PUT' }, 200],
      list: ['/schemas', {}, 200],
      get: ['/schemas/orders%2Feu', {}, 200],
      check: ['/schemas/orders%2Feu/check', post({ body: '{}' }), 200],
      'a message that does not match': ['/schemas/orders%2Feu/check', post({ body: '[]' }), 422],
      'none applies': ['/schemas/other', {}, 404],
      remove: ['/schemas/orders%2F*', { method: 'DELETE' }, 204],
      'nothing to remove': ['/schemas/other', { method: 'DELETE' }, 404],
    };
    for (const [what, [path, init, status]] of Object.entries(requests)) {
      // Each request may reach any node first.
      for (let i = 0; i < 5; i++) {
        const response = await mobile.call(path, init);
        assert.equal(response.status, status, `${what}: ${await response.text()}`);
      }
    }
  } finally {
    await mobile.stop();
  }
});

test('setting a schema returns its warnings', async () => {
  const mobile = await startMobile();
  try {
    const response = await mobile.call('/schemas/a', { ...post({ format: 'cuid' }), method: 'PUT' });
    assert.deepEqual((await response.json()).warnings, ['/format: the format "cuid" is unknown and checks nothing.']);
  } finally {
    await mobile.stop();
  }
});
