/** Each shape of JSON as the body of every endpoint of bff-mobile and of a node, and as each member of that body. */
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { z } from 'zod';
import { endpoints } from '../../bff-mobile/src/endpoints.ts';
import { bodyOf } from '../../bff-mobile/src/serve-endpoint.ts';
import { decodeBody } from '../../cluster-node/src/api/dispatcher.ts';
import { attempt, listOf } from './attempt.ts';
import type { WorstInput } from './worst-input.ts';

/** The values that an end user may send in one request. */
const size = 20_000;

const shapes: Readonly<Record<string, (size: number) => string>> = {
  'many members': (count) => `{${listOf(count, (i) => `"k${i}":null`)}}`,
  'a long list of numbers': (count) => `[${listOf(count, () => '1')}]`,
  'a long list of objects': (count) => `[${listOf(count, () => '{}')}]`,
  'a full list of objects with many members': (count) =>
    `[${listOf(100, () => `{${listOf(Math.ceil(count / 100), (i) => `"k${i}":1`)}}`)}]`,
  'deep lists': (count) => `${'['.repeat(count)}${']'.repeat(count)}`,
  'deep objects': (count) => `${'{"a":'.repeat(count)}1${'}'.repeat(count)}`,
  'a long text': (count) => `"${'😀'.repeat(count)}"`,
};

interface Decoder {
  readonly schema: z.ZodType;
  decode(json: unknown): unknown;
}

const apis: Readonly<Record<string, readonly Decoder[]>> = {
  REST: endpoints.flatMap(({ body }) =>
    body === undefined ? [] : [{ schema: body.documented ?? body.of, decode: (json: unknown) => bodyOf(body, json) }],
  ),
  'a node': Object.values(operations).flatMap((operation) =>
    'body' in operation ? [{ schema: operation.body, decode: (json: unknown) => decodeBody(operation, json) }] : [],
  ),
};

function decodeEverywhere(decoders: readonly Decoder[], value: unknown): () => Promise<void> {
  return async () => {
    for (const { schema, decode } of decoders) {
      const names = schema instanceof z.ZodObject ? Object.keys(schema.shape) : [];
      for (const body of [value, ...names.map((name) => ({ [name]: value }))]) await attempt(() => decode(body));
    }
  };
}

export const jsonBodies: readonly WorstInput[] = Object.entries(apis).flatMap(([api, decoders]) =>
  Object.entries(shapes).map(([shape, textOf]) => ({
    what: `${shape} for ${api}`,
    size,
    prepare: (count: number) => decodeEverywhere(decoders, JSON.parse(textOf(count))),
  })),
);
