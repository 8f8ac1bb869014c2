import type { Pattern } from './pattern.ts';

/**
 * A JSON Schema in the form that this node works with: only keywords that check something, in the notation of draft
 * 2020-12, with `const` as an `enum`, and `$ref` as the number of a definition.
 */
export type Schema = boolean | SchemaObject;

export interface SchemaObject {
  readonly $ref?: number;
  readonly type?: readonly string[];
  readonly enum?: readonly unknown[];
  readonly multipleOf?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly exclusiveMinimum?: number;
  readonly exclusiveMaximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly pattern?: string;
  readonly format?: string;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly uniqueItems?: boolean;
  readonly minContains?: number;
  readonly maxContains?: number;
  readonly minProperties?: number;
  readonly maxProperties?: number;
  readonly required?: readonly string[];
  readonly dependentRequired?: Readonly<Record<string, readonly string[]>>;
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly not?: Schema;
  readonly if?: Schema;
  readonly then?: Schema;
  readonly else?: Schema;
  readonly dependentSchemas?: Readonly<Record<string, Schema>>;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema;
  readonly propertyNames?: Schema;
  readonly unevaluatedProperties?: Schema;
  readonly prefixItems?: readonly Schema[];
  readonly items?: Schema;
  readonly contains?: Schema;
  readonly unevaluatedItems?: Schema;
}
export type Keyword = keyof SchemaObject;

/** A schema with everything that it refers to. */
export interface SchemaDocument {
  /** The whole schema is the first definition. */
  readonly definitions: readonly Schema[];
  /** The regular expressions in the definitions, by their source. */
  readonly patterns: ReadonlyMap<string, Pattern>;
  /** The keywords and formats that check nothing because they are unknown, each with its location. */
  readonly warnings: readonly string[];
}

export type JsonObject = Readonly<Record<string, unknown>>;

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The keywords that contain schemas: one schema, a list of schemas, or an object with one schema per name. */
const applicators = {
  one: [
    'not',
    'if',
    'then',
    'else',
    'additionalProperties',
    'propertyNames',
    'unevaluatedProperties',
    'items',
    'contains',
    'unevaluatedItems',
  ],
  list: ['allOf', 'anyOf', 'oneOf', 'prefixItems'],
  named: ['properties', 'patternProperties', 'dependentSchemas'],
} as const satisfies Readonly<Record<string, readonly Keyword[]>>;
export type ApplicatorKind = keyof typeof applicators;

const kinds: ReadonlyMap<string, ApplicatorKind> = new Map(
  (Object.keys(applicators) as ApplicatorKind[]).flatMap((kind) => applicators[kind].map((name) => [name, kind])),
);

/** How a keyword contains schemas; undefined if it contains none. */
export function applicatorKind(keyword: string): ApplicatorKind | undefined {
  return kinds.get(keyword);
}
