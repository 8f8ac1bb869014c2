/**
 * Returns a field of a request; undefined if it has the default value of its type, which is how protobuf sends absent
 * fields.
 */
export function given<Value extends string | number>(value: Value): Value | undefined {
  return value === '' || value === 0 ? undefined : value;
}
