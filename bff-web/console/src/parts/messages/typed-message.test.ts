import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageOf } from './typed-message.ts';

const typed = (fields) => messageOf({ body: 'hello', contentType: '', key: '', headers: '', ...fields });

test('objects and arrays are JSON unless another type is given', () => {
  const types = [' {"to": "ada"}', '[1]', '42', '{oops'].map((body) => typed({ body }).contentType);
  assert.deepEqual(types, ['application/json', 'application/json', 'text/plain', 'text/plain']);
  assert.equal(typed({ body: '{}', contentType: 'text/plain' }).contentType, 'text/plain');
});

test('headers take one line each, and an empty body needs a key', () => {
  assert.deepEqual(typed({ headers: 'Region = eu\n\nlink: http://a/?b=c' }).headers, {
    region: 'eu',
    link: 'http://a/?b=c',
  });
  assert.equal(typed({ body: '', key: 'k', contentType: 'application/json' }).key, 'k');
  assert.match(typed({ body: '' }), /Enter a body/);
  assert.match(typed({ headers: 'region' }), /Expected name=value/);
  assert.match(typed({ headers: 'a=1\nA=2' }), /given twice/);
  assert.match(typed({ contentType: 'application/ld+json; charset=utf-8' }), /not valid JSON/);
});
