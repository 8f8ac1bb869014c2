import { isDeeperThan } from '@grapevine/shared/contracts/input/json-depth.ts';
import { type Check, type Compiler, every, isolated, type Keywords } from './check.ts';
import { childKeywords } from './child-keywords.ts';
import { Effort } from './effort.ts';
import { inPlaceKeywords } from './in-place-keywords.ts';
import { type Mismatch, mismatchOf } from './mismatch.ts';
import type { Keyword, Schema, SchemaDocument, SchemaObject } from './schema.ts';
import { valueKeywords } from './value-keywords.ts';

/** Returns the first reason why a JSON value does not match; undefined if it matches. `onSteps` gets the cost. */
export type Validator = (value: unknown, onSteps?: (steps: number) => void) => Mismatch | undefined;

/** Levels of arrays and objects in a message. Recursive schemas take several stack frames per level. */
const maxLevels = 100;
/**
 * Steps that the check of a message can take; ordinary checks take 1 to 5 steps per character. The limit grows with the
 * message, so that many small messages in one request take hardly longer than one large message.
 */
const maxSteps = { once: 100_000, perCharacter: 32 } as const;

const keywords: Keywords = { ...valueKeywords, ...inPlaceKeywords, ...childKeywords };

/** Compiles a schema. The time and memory that the validator takes are linear in the length of a message. */
export function compileSchema(document: SchemaDocument): Validator {
  const effort = new Effort();
  const check = new DocumentCompiler(document, effort).checkOf({ $ref: 0 });
  const tooLong = { reason: 'takes too many steps to check; simplify the schema or send less at once' };
  return (value, onSteps) => {
    if (isDeeperThan(maxLevels, value)) {
      return { pointer: '', reason: `must have at most ${maxLevels} levels of arrays and objects` };
    }
    const steps = maxSteps.once + maxSteps.perCharacter * JSON.stringify(value).length;
    const failure = effort.within(steps, () => check(value), tooLong);
    onSteps?.(steps - effort.left);
    return failure && mismatchOf(failure);
  };
}

/** Compiles the schemas of one document, each once. `effort` counts the steps of their checks. */
export class DocumentCompiler implements Compiler {
  readonly effort: Effort;
  readonly #document: SchemaDocument;
  readonly #checks = new Map<Schema, Check>([
    [true, () => undefined],
    [false, () => ({ reason: 'is not allowed' })],
  ]);

  constructor(document: SchemaDocument, effort: Effort) {
    this.#document = document;
    this.effort = effort;
  }

  checkOf(schema: Schema): Check {
    // The cast is safe: `#checks` contains the schemas `true` and `false` from the start.
    const check = this.#checks.get(schema) ?? this.#compile(schema as SchemaObject);
    this.#checks.set(schema, check);
    return check;
  }

  definition(number: number): Schema {
    return this.#document.definitions[number] ?? true;
  }

  matches(pattern: string, text: string): boolean {
    return this.#document.patterns.get(pattern)?.test(text, this.effort) === true;
  }

  #compile(schema: SchemaObject): Check {
    const checks = (Object.keys(keywords) as Keyword[]).flatMap((name) => this.#compileKeyword(name, schema) ?? []);
    const check = every(checks, this.effort);
    const collects = schema.unevaluatedItems !== undefined || schema.unevaluatedProperties !== undefined;
    return collects ? isolated(check, this.effort) : check;
  }

  #compileKeyword<Name extends Keyword>(name: Name, schema: SchemaObject): Check | undefined {
    const value = schema[name];
    return value === undefined ? undefined : keywords[name]?.(value as never, this, schema);
  }
}
