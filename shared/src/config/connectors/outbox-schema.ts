/** The option `postgres` of an incoming route of the bridge. */
import { z } from 'zod';
import { clientTls, intBetween, passwordOptions, serverUrl } from '../fields.ts';

/** PostgreSQL would cut longer names off. */
const maxNameBytes = 63;
/** Ten years. */
const maxKeepSeconds = 10 * 366 * 24 * 3_600;

const name = z
  .string()
  .min(1)
  .refine((text) => new TextEncoder().encode(text).length <= maxNameBytes && !text.includes('\0'), {
    error: `expected a name of at most ${maxNameBytes} bytes`,
  });

const urlForm = 'expected postgres://user@host:port/database';

const url = serverUrl(/^postgres(ql)?:$/, urlForm)
  .refine((text) => new URL(text).password === '', {
    error: 'expected no password in the URL, because URLs are logged; use passwordFile',
  })
  .refine(namesUserAndDatabase, urlForm)
  .refine((text) => ['', '?sslmode=verify-full', '?sslmode=require'].includes(new URL(text).search), {
    error: 'expected no parameter except sslmode=verify-full or sslmode=require',
  })
  .describe('postgres://user@host:port/database, with ?sslmode=verify-full for TLS. sslmode=require means the same.');

function namesUserAndDatabase(text: string): boolean {
  const { username, pathname } = new URL(text);
  try {
    return [username, pathname.slice(1)].every((part) => name.safeParse(decodeURIComponent(part)).success);
  } catch {
    return false;
  }
}

export const outbox = z
  .strictObject({
    url,
    ...passwordOptions,
    tls: clientTls.describe('Certificates for sslmode=verify-full.'),
    schema: name.default('public').describe('Schema of the table, without quotes.'),
    table: name.default('outbox').describe('Name of the table, without quotes.'),
    keepSeconds: intBetween(60, maxKeepSeconds)
      .optional()
      .describe(
        'The route deletes rows that it has published once they are this old. Without it, rows stay. Higher: a larger table.',
      ),
  })
  .refine(({ url, tls }) => tls === undefined || url.includes('?sslmode='), {
    path: ['tls'],
    error: 'expected ?sslmode=verify-full in the URL, because the connection uses no TLS without it',
  });
export type OutboxConfig = z.output<typeof outbox>;

/**
 * Whether one of these routes would delete rows that another route has not published yet. This function cannot tell
 * that two different host names mean the same server.
 */
export function deletesRowsOfOthers(outboxes: readonly OutboxConfig[]): boolean {
  const tableOf = ({ url, schema, table }: OutboxConfig): string => {
    const { hostname, port, pathname } = URL.parse(url) ?? {};
    return JSON.stringify([hostname, port || '5432', pathname, schema, table]);
  };
  return outboxes.some(
    (one) =>
      one.keepSeconds !== undefined && outboxes.some((other) => other !== one && tableOf(other) === tableOf(one)),
  );
}
