const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];

/** Returns a size with three digits at most and a decimal unit, such as `512 B` or `1.25 GB`. */
export function byteSize(bytes: number): string {
  const rounded = Number(bytes.toPrecision(3));
  const power = Math.max(
    0,
    units.findLastIndex((_unit, index) => Math.abs(rounded) >= 1_000 ** index),
  );
  return `${rounded / 1_000 ** power} ${units[power]}`;
}
