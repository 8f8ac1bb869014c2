import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { publishRequestSchema } from '../messages/publish.ts';
import { parseInput } from './parse.ts';
import { wholeNumber } from './whole-number.ts';

const draft = { topic: 'a', body: 'x' };

/** Returns the error message for a publish request. */
const said: readonly (readonly [input: unknown, message: string])[] = [
  [null, 'input: expected an object, found null'],
  [[], 'input: expected an object, found a list'],
  [{ messages: [{ body: 'x' }] }, 'input: messages.0.topic: expected a string, found nothing'],
  [{ messages: [{ ...draft, body: 3 }] }, 'input: messages.0.body: expected a string, found 3'],
  [{ messages: [{ ...draft, key: {} }] }, 'input: messages.0.key: expected a string, found an object'],
  [{ messages: [{ ...draft, key: '' }] }, 'input: messages.0.key: found 0 bytes of UTF-8, expected 1 to 256'],
  [
    { messages: [{ ...draft, contentType: 'x'.repeat(200) }] },
    'input: messages.0.contentType: expected at most 128 characters, found 200',
  ],
  [{ messages: [{ ...draft, nope: 1 }] }, 'input: messages.0: expected no member called "nope"'],
  [
    { messages: [{ ...draft, headers: { A: 'x' } }] },
    'input: messages.0.headers.A: expected a lower-case header name, found "A"',
  ],
  [{ messages: [] }, 'input: messages: expected 1 to 256 messages, found none'],
  [
    { messages: [{ topic: 'a b', body: '' }] },
    'input: messages.0.topic: expected 1 to 200 characters of A-Z a-z 0-9 . _ : / -, found "a b"',
  ],
  [
    { messages: [{ ...draft, contentType: 'a\n\0' }] },
    'input: messages.0.contentType: expected a media type such as text/plain; charset=utf-8, found "a\\n\\u0000"',
  ],
  [{ messages: [draft], acks: 0 }, 'input: acks: expected at least 1, found 0'],
  [{ messages: [draft], acks: 1.5 }, 'input: acks: expected a whole number, found 1.5'],
  [{ messages: [draft], acks: '1' }, 'input: acks: expected a number, found a string'],
];

test('an error message contains what was expected and what was found', () => {
  for (const [input, message] of said) {
    const refusal = { code: 'INVALID_ARGUMENT', message: `${message}.` };
    assert.throws(() => parseInput(publishRequestSchema, input, 'input'), refusal);
  }
});

test('an error message for a query parameter does so too, but does not repeat long values', () => {
  const query = z.strictObject({ limit: wholeNumber(1, 100).optional(), order: z.enum(['up', 'down']).optional() });
  const refused = [
    [{ limit: '0' }, 'query: limit: expected a whole number from 1 to 100, found 0.'],
    [{ limit: '-1' }, 'query: limit: expected a whole number from 1 to 100, found "-1".'],
    [{ limit: ['1', '2'] }, 'query: limit: expected a whole number from 1 to 100, found a list of 2.'],
    [{ limit: '1'.repeat(61) }, 'query: limit: expected a whole number from 1 to 100, found 61 characters.'],
    [{ order: 'left' }, 'query: order: expected "up" or "down", found "left".'],
  ] as const;
  for (const [input, message] of refused) assert.throws(() => parseInput(query, input, 'query'), { message });
});

test('an object in place of another value is refused, even if it cannot be compared or printed', () => {
  const schema = z.object({ text: z.string().min(1).max(9), list: z.array(z.int()).max(9), flag: z.literal(true) });
  const nested = (open, close) => JSON.parse(`${open.repeat(20_000)}1${close.repeat(20_000)}`);
  const objects = [
    { length: 99, toString: 1 },
    { length: 0, toString: 1 },
    { length: { toString: 1 } },
    { length: nested('[', ']') },
    nested('{"0":', '}'),
  ];
  for (const name of Object.keys(schema.shape)) {
    for (const object of objects) {
      const input = { text: 'a', list: [], flag: true, [name]: object };
      assert.throws(() => parseInput(schema, input, 'input'), { code: 'INVALID_ARGUMENT', message: /found an object/ });
    }
  }
});

test('a defect of a schema is not reported as invalid input', () => {
  const schema = z.array(z.object({ length: z.int() })).transform((items) => items[1].length);
  assert.throws(() => parseInput(schema, [{ length: 1 }], 'input'), TypeError);
});

test('an error message measures a value as its limit does', () => {
  const refused = [
    [z.number().lt(5), 5, 'expected less than 5, found 5'],
    [z.string().max(2), '🍇🍇🍇', 'expected at most 2 characters, found 3'],
  ];
  for (const [schema, input, message] of refused)
    assert.throws(() => parseInput(schema, input, 'input'), { message: `input: ${message}.` });
});

test('a value of the wrong type is not also measured against the limits of the right one', () => {
  const schema = z.object({ list: z.array(z.string()).max(2), text: z.string().min(2), other: z.string().max(1) });
  const input = { list: 'abc', text: ['a'], other: 'ab' };
  const expected = [
    'list: expected a list, found a string',
    'text: expected a string, found a list',
    'other: expected at most 1 character, found 2',
  ];
  assert.throws(() => parseInput(schema, input, 'input'), { message: `input: ${expected.join('; ')}.` });
});
