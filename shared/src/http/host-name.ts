/** Insignificant end of a host name: a port, and before it the dot of the DNS root (RFC 3986 section 3.2.2). */
const portOrRoot = /\.?(:\d*)?$/;

/** A name without empty labels, or an IPv6 address in brackets; then perhaps a port (RFC 9110 section 7.2). */
const hostAndPort = /^([\w-]+(\.[\w-]+)*\.?|\[[\da-f:.]+\])(:\d*)?$/i;

/** Whether every server finds the same name in this value of `Host`. */
export function isValidHost(host: string): boolean {
  return host.length <= 255 && hostAndPort.test(host);
}

/** Returns the name in a `Host` header, in lower case. */
export function hostNameOf(host: string | undefined): string | undefined {
  return host?.replace(portOrRoot, '').toLowerCase();
}

/** Whether `pattern`, which may begin with `*.`, stands for this name. */
export function isSameHost(pattern: string, name: string): boolean {
  return pattern.startsWith('*.')
    ? name.endsWith(pattern.slice(1)) && name.length > pattern.length - 1
    : pattern === name;
}
