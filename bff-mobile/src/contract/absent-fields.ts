import { z } from 'zod';

/**
 * Returns a request without the fields that are null although `schema` only lets them be absent. Serializers of Swift
 * and Kotlin can write `"key": null` for a field that is not set. A null that has a meaning stays, such as
 * `"maxDepth": null`, and so does a null in JSON that the caller chooses freely, such as the body of a signal.
 */
export function withoutNullFields(schema: z.core.$ZodType, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodNullable || schema instanceof z.ZodDefault) {
    return withoutNullFields(schema.unwrap(), value);
  }
  if (Array.isArray(value)) {
    return schema instanceof z.ZodArray ? value.map((item) => withoutNullFields(schema.element, item)) : value;
  }
  if (!(schema instanceof z.ZodObject)) return value;
  const result: Record<string, unknown> = { ...value };
  const { shape } = schema;
  for (const name in shape) {
    if (!Object.hasOwn(result, name)) continue;
    const field: z.ZodType = shape[name];
    if (result[name] !== null) result[name] = withoutNullFields(field, result[name]);
    else if (isOnlyOptional(field)) delete result[name];
  }
  return result;
}

/**
 * Caches per field whether the field may be absent but not null. Finding that out takes two checks, and a long list can
 * have many nulls.
 */
const onlyOptional = new WeakMap<z.ZodType, boolean>();

function isOnlyOptional(field: z.ZodType): boolean {
  return onlyOptional.getOrInsertComputed(
    field,
    () => field.safeParse(undefined).success && !field.safeParse(null).success,
  );
}
