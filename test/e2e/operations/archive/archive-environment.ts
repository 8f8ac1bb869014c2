/** Returns the variables that give a node this section `archive`. */
export function archiveEnvironment(section: object): Record<string, string> {
  return Object.fromEntries(
    Object.entries(section).map(([option, value]) => [
      `GRAPEVINE_ARCHIVE__${option.replace(/[A-Z]/g, '_$&').toUpperCase()}`,
      JSON.stringify(value),
    ]),
  );
}
