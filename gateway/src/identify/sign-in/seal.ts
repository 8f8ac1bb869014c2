import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import { CompactEncrypt, compactDecrypt } from 'jose';
import type { z } from 'zod';

const algorithms = { keyManagementAlgorithms: ['dir'], contentEncryptionAlgorithms: ['A256GCM'] };

/** Encrypts and authenticates JSON (JWE, RFC 7516). Lists of scopes compress to a fraction of their size. */
export function seal(content: object, keys: IdentityKeys): Promise<string> {
  return new CompactEncrypt(Buffer.from(JSON.stringify(content)))
    .setProtectedHeader({ alg: 'dir', enc: 'A256GCM', zip: 'DEF' })
    .encrypt(keys.signing);
}

/**
 * Returns the content and the member of `keys` that opens `text`; undefined if no key opens it, or if the content does
 * not match `schema`.
 */
export async function unseal<Schema extends z.ZodType>(
  text: string,
  schema: Schema,
  keys: IdentityKeys,
): Promise<{ readonly content: z.output<Schema>; readonly key: Uint8Array } | undefined> {
  for (const key of keys.verifying) {
    const opened = await compactDecrypt(text, key, algorithms).catch(() => undefined);
    if (opened === undefined) continue;
    const parsed = schema.safeParse(JSON.parse(Buffer.from(opened.plaintext).toString()));
    return parsed.success ? { content: parsed.data, key } : undefined;
  }
  return undefined;
}
