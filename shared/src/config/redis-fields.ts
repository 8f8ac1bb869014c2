/** Schemas for the sections that name a Redis server. */
import { serverUrl } from './fields.ts';

export const redisUrl = serverUrl(/^rediss?:$/, 'expected redis://host:port, or rediss://host:port for TLS')
  .refine((url) => (URL.parse(url)?.password ?? '') === '', {
    error: 'expected no password in the URL, because URLs are logged; use passwordFile',
  })
  .describe('redis://host:port/database, or rediss:// for TLS, optionally with a user name.');

/** Without `rediss://`, certificates would have no effect. */
export const tlsIsUsed = ({ url, tls }: { readonly url: string; readonly tls?: object | undefined }): boolean =>
  tls === undefined || /^rediss:/i.test(url);
export const tlsIsUnused = { path: ['tls'], error: 'expected rediss:// in the URL, because redis:// uses no TLS' };
