const warned = new Set<string>();
/** A program that passes its data as options would otherwise fill the memory with warnings. */
const maxWarnings = 100;

/**
 * Warns once of each option that is not `known`. An error would break programs that pass more than a function needs.
 */
export function warnOfUnknown<Options extends object>(options: Options, ...known: (keyof Options & string)[]): void {
  for (const name in options) {
    if (options[name] === undefined || known.includes(name)) continue;
    const warning = `Grapevine ignores the unknown option ${name}; expected ${known.join(', ')}.`;
    if (warned.has(warning) || warned.size >= maxWarnings) continue;
    warned.add(warning);
    console.warn(warning);
  }
}
