/** The gateway and the client library share no code, but must compute the same topic names. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { topicSegment as inLibrary } from '@grapevine/client/connect.ts';
import { topicSegment as inGateway } from '@grapevine/shared/identity/topic-segment.ts';

for (const [where, topicSegment] of Object.entries({ library: inLibrary, gateway: inGateway })) {
  test(`the ${where} encodes every byte except letters, digits, _ and -`, () => {
    assert.equal(topicSegment('auth0|A_b-1'), 'auth0:7CA_b-1');
    assert.equal(topicSegment('é😀'), ':C3:A9:F0:9F:98:80');
    for (let code = 0; code < 128; code++) {
      const character = String.fromCharCode(code);
      const escaped = `:${code.toString(16).toUpperCase().padStart(2, '0')}`;
      assert.equal(topicSegment(character), /[\w-]/.test(character) ? character : escaped);
    }
  });

  test(`the ${where} rejects values that have no segment of their own`, () => {
    for (const value of ['', '\ud800', 'a\udc00', undefined, null]) assert.throws(() => topicSegment(value), TypeError);
  });
}
