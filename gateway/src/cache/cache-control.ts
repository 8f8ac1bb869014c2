import type { IncomingHttpHeaders } from 'node:http';
import { gatewayCacheHeader } from '@grapevine/shared/contracts/headers.ts';

/** One directive: a token, then optionally `=` and a token or a quoted string (RFC 9111 section 5.2). */
const directivePattern = /\s*([!#$%&'*+.^`|~\w-]+)(?:=(?:"((?:[^"\\]|\\.)*)"|([^\s,"]*)))?\s*(?:,|$)/y;
/** Longer times mean "infinite" (RFC 9111 section 1.2.2). The RFC recommends this number for such times. */
export const longestSeconds = 2 ** 31;

/** Directives by name in lower case. If a name is repeated, the first directive is used. */
export class CacheDirectives {
  readonly #arguments = new Map<string, string>();

  constructor(text: string) {
    for (let at = 0; at < text.length;) {
      directivePattern.lastIndex = at;
      const [whole, name, quoted, token] = directivePattern.exec(text) ?? [];
      if (whole === undefined || name === undefined) {
        // Skips an invalid directive up to the next comma; the other directives are still used.
        const comma = text.indexOf(',', at);
        at = comma === -1 ? text.length : comma + 1;
        continue;
      }
      at += whole.length;
      const key = name.toLowerCase();
      if (!this.#arguments.has(key)) this.#arguments.set(key, quoted?.replace(/\\(.)/g, '$1') ?? token ?? '');
    }
  }

  has(name: string): boolean {
    return this.#arguments.has(name);
  }

  /**
   * Returns the seconds of a directive; undefined when it is absent, 0 when its value is invalid (RFC 9111 section
   * 4.2.1).
   */
  seconds(name: string): number | undefined {
    const text = this.#arguments.get(name);
    if (text === undefined) return undefined;
    return /^\d+$/.test(text) ? Math.min(Number(text), longestSeconds) : 0;
  }

  /** Whether the directive has an argument, which is optional for `max-stale`. */
  hasArgument(name: string): boolean {
    return (this.#arguments.get(name) ?? '') !== '';
  }
}

const none = new CacheDirectives('');

/**
 * Returns the directives of a request. `Pragma: no-cache` is used only without `Cache-Control` (RFC 9111 section 5.4).
 */
export function requestDirectives({ 'cache-control': text, pragma }: IncomingHttpHeaders): CacheDirectives {
  if (text !== undefined) return new CacheDirectives(text);
  return pragma !== undefined && new CacheDirectives(pragma).has('no-cache') ? noCache : none;
}

const noCache = new CacheDirectives('no-cache');

/** Returns the directives for this cache, and whether these directives are for this cache only. */
export function responseDirectives(headers: IncomingHttpHeaders): {
  readonly directives: CacheDirectives;
  readonly targeted: boolean;
} {
  const targeted = headers[gatewayCacheHeader];
  if (typeof targeted === 'string' && targeted.trim() !== '') {
    return { directives: new CacheDirectives(targeted), targeted: true };
  }
  const text = headers['cache-control'];
  return { directives: text === undefined ? none : new CacheDirectives(text), targeted: false };
}
