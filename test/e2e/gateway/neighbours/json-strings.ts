/** Returns the strings of all members called `name` in a JSON text. The APIs nest the same members differently. */
export function stringsIn(json: string, name: string): string[] {
  const found: string[] = [];
  JSON.parse(json, (key, value: unknown) => {
    if (key === name && typeof value === 'string') found.push(value);
    return value;
  });
  return found;
}
