/**
 * The cookies of the sign-in (RFC 6265). Only the gateway uses these cookies: upstreams can neither read nor set them.
 */

/**
 * Also matches a cookie without a name, `=grapevine-session=…`, which browsers send back as if its value began with the
 * name.
 */
const ownPattern = /^[\s=]*(__host-|__secure-)?grapevine-(session|login-)/i;

/** Browsers silently discard a cookie whose name and value together are longer than this. */
export const maxCookieLength = 4_096;

/** Returns a `Cookie` header without the gateway's cookies; undefined if no other cookies remain. */
export function withoutOwnCookies(header: string | undefined): string | undefined {
  if (header === undefined) return undefined;
  const others = header.split(';').filter((pair) => !ownPattern.test(pair));
  return others.length === 0 ? undefined : others.join(';').trim();
}

/** Returns the lines of `Set-Cookie` that do not concern the gateway's cookies. */
export function withoutOwnSetCookies(lines: string | readonly string[] | undefined): readonly string[] {
  return [lines ?? []].flat().filter((line) => !ownPattern.test(line));
}

/** Reads and writes the cookies of one site. Methods take the names of cookies without the common prefix. */
export class Cookies {
  readonly #prefix: string;
  readonly #attributes: string;

  /**
   * `__Host-` keeps other hosts of the domain from setting a cookie. Like `Secure`, it requires HTTPS, and also the
   * path `/`.
   */
  constructor(publicUrl: string, path = '/') {
    const isSecure = publicUrl.startsWith('https:');
    this.#prefix = isSecure ? `${path === '/' ? '__Host' : '__Secure'}-grapevine-` : 'grapevine-';
    // With `SameSite=Strict`, browsers would not send the cookies when the user returns from the provider.
    this.#attributes = `Path=${path}; HttpOnly; SameSite=Lax${isSecure ? '; Secure' : ''}`;
  }

  /**
   * Returns the values in a `Cookie` header by name, in the order of browsers: the oldest first. If two cookies have
   * the same name, the last cookie is used, unlike in the package `cookie`.
   */
  read(header: string | undefined): ReadonlyMap<string, string> {
    const values = new Map<string, string>();
    for (const pair of header?.split(';') ?? []) {
      const [name = '', value = ''] = pair.trim().split('=');
      if (name.startsWith(this.#prefix)) values.set(name.slice(this.#prefix.length), value);
    }
    return values;
  }

  lengthOf(name: string, value: string): number {
    return this.#prefix.length + name.length + value.length;
  }

  /** Returns name and value of the header that sets a cookie. */
  set(name: string, value: string, seconds: number): readonly [string, string] {
    return ['set-cookie', `${this.#prefix}${name}=${value}; Max-Age=${seconds}; ${this.#attributes}`];
  }

  remove(name: string): readonly [string, string] {
    return this.set(name, '', 0);
  }
}
