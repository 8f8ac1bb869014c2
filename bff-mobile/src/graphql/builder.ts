import SchemaBuilder from '@pothos/core';
import { GraphQLError } from 'graphql';
import type { MobileContext } from './endpoint-field.ts';

export const builder = new SchemaBuilder<{
  Context: MobileContext;
  DefaultFieldNullability: false;
  Scalars: {
    BigInt: { Input: never; Output: number };
    JSON: { Input: unknown; Output: unknown };
  };
}>({ defaultFieldNullability: false });

builder.scalarType('BigInt', {
  description: 'A whole number from 0 to 2^48, printed as a JSON number. Map it to a type with 64 bits. Output only.',
  serialize: (value) => value,
  parseValue: () => {
    throw new GraphQLError('BigInt is only used in responses.');
  },
});
builder.scalarType('JSON', { description: 'Any JSON value.', serialize: (value) => value });
