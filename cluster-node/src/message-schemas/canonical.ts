import type { Effort } from './effort.ts';

/** The steps of `Effort` that each value is charged, for converting it to text and sorting it among its siblings. */
const stepsPerValue = 8;

/** Returns equal texts for equal JSON values, whatever the order of their properties. `effort` counts the steps. */
export function canonical(value: unknown, effort?: Effort): string {
  effort?.spend(stepsPerValue);
  const text = textOf(value, effort);
  effort?.read(text);
  return text;
}

function textOf(value: unknown, effort: Effort | undefined): string {
  if (typeof value === 'string') return JSON.stringify(value);
  // `JSON.stringify` would turn a number such as 1e999 into null.
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map((item) => canonical(item, effort)).join()}]`;
  const members = Object.entries(value).map(([name, one]) => `${canonical(name, effort)}:${canonical(one, effort)}`);
  return `{${members.sort().join()}}`;
}
