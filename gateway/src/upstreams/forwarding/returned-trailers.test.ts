import assert from 'node:assert/strict';
import { test } from 'node:test';
import { returnedTrailers } from './returned-trailers.ts';

test('a message that Connect has encoded is read alike by the gRPC library for Node and by others', () => {
  const text = 'group: expected #$&+,/:;=?@, found "größer als 100%3A"';
  const [name, encoded] = returnedTrailers({ 'grpc-message': encodeURIComponent(text) }, {});
  assert.deepEqual([name, decodeURI(encoded), decodeURIComponent(encoded)], ['grpc-message', text, text]);
});
