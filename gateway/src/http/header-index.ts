/** Returns the index of a name among alternating names and values, or -1. A value with the same text is no match. */
export function headerIndex(list: readonly string[], name: string): number {
  for (let index = 0; index < list.length; index += 2) if (list[index] === name) return index;
  return -1;
}
