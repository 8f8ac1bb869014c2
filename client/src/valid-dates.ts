/** Throws `TypeError` for an invalid date among `options`. JSON has null for it, which servers take as absent. */
export function requireValidDates(options: object | undefined, prefix = ''): void {
  for (const [name, value] of Object.entries<object | undefined>({ ...options })) {
    if (Number.isNaN(value?.valueOf?.())) throw new TypeError(`Expected a valid Date as ${prefix}${name}.`);
  }
}
