/** Groups alternating names and values by name, in lower case. Repeated lines stay apart. */
export function headersByName(list: readonly string[]): Record<string, string[]> {
  // A header can be called `constructor`.
  const lines: Record<string, string[]> = Object.create(null);
  for (let index = 0; index < list.length; index += 2) {
    const name = (list[index] ?? '').toLowerCase();
    lines[name] ??= [];
    lines[name].push(list[index + 1] ?? '');
  }
  return lines;
}
