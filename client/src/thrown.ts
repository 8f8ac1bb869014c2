/** Describes what other code has thrown: the platform's `fetch`, or the function that processes a job. */

/** Returns the text of `thrown` and of its cause. The message of `fetch` says nothing without its cause. */
export function descriptionOf(thrown: unknown): string {
  return withCause(thrown).map(textOf).join(': ');
}

/** Returns `thrown`, followed by its cause if it has one. */
export function withCause(thrown: unknown): unknown[] {
  // No `instanceof`: not every platform has `AggregateError`.
  const { name, errors, cause } = Object(thrown);
  const first = name === 'AggregateError' ? errors?.[0] : cause;
  return first ? [thrown, first] : [thrown];
}

/** Anything can be thrown, and some objects cannot be converted to a text. */
export function textOf(thrown: unknown): string {
  if (typeof thrown !== 'object' || thrown === null) return String(thrown);
  const { message, name } = thrown as Readonly<Record<string, unknown>>;
  const text = [message, name].find((one): one is string => typeof one === 'string' && one !== '');
  return text ?? 'an object without a message';
}
