/** Entries for this machine in NO_PROXY. `localhost` also covers its subdomains. */
const loopbackHosts = ['localhost', '127.0.0.1', '::1'];

/**
 * Returns the variables to add to `env` so that requests to this machine never use the proxy in HTTP_PROXY: a proxy on
 * another host would look for our services on that host. `fetch` reads the variables for each request; other clients
 * read them when the process starts.
 */
export function loopbackExceptions(env: Readonly<Record<string, string | undefined>>): Record<string, string> {
  // Programs read only the first of the two variables that they find.
  const present = ['no_proxy', 'NO_PROXY'].filter((name) => env[name] !== undefined);
  const names = present.length === 0 ? ['NO_PROXY'] : present;
  return Object.fromEntries(
    names.map((name) => {
      // `fetch` reads `*` as all hosts only if `*` is the whole value.
      if (env[name] === '*') return [name, '*'];
      const exceptions = (env[name] ?? '').split(/[\s,]+/).filter((entry) => entry !== '');
      return [name, [...new Set([...exceptions, ...loopbackHosts])].join(',')];
    }),
  );
}
