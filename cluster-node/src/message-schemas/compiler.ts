/** Everything about schemas that needs the validator. */
import type { JsonSchema } from '@grapevine/shared/contracts/messages/message-schema.ts';
import { canonical } from './canonical.ts';
import { type Incompatibility, incompatibilityOf } from './compatibility.ts';
import { compileSchema, type Validator } from './compile-schema.ts';
import { readSchema } from './read-schema.ts';

/** Returns a validator. Throws `SCHEMA_INVALID`. */
export function compile(schema: unknown): Validator {
  return compileSchema(readSchema(schema));
}

/** Returns the parts of a schema that check nothing because they are unknown. Throws `SCHEMA_INVALID`. */
export function warningsOf(schema: JsonSchema): readonly string[] {
  return readSchema(schema).warnings;
}

/** Returns a value that `next` may reject although `current` accepts it; undefined if there is certainly none. */
export function incompatibility(current: JsonSchema, next: JsonSchema): Incompatibility | undefined {
  return incompatibilityOf(readSchema(next), readSchema(current));
}

/** Whether two schemas are the same JSON, whatever the order of its properties. */
export function areEqual(a: JsonSchema | undefined, b: JsonSchema | undefined): boolean {
  return a === undefined || b === undefined ? a === b : canonical(a) === canonical(b);
}
