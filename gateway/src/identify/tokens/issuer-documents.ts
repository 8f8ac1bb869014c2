import { isProtectedUrl } from '@grapevine/shared/config/gateway/issuers-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { z } from 'zod';
import { readCredentials } from '../credential-file.ts';

const timeoutMs = 5_000;
/** A set of 64 RSA keys with certificates has about 200 KB. */
const maxBytes = 512 * 1024;

const metadataSchema = z.looseObject({
  issuer: z.string().normalize('NFC'),
  jwks_uri: z.string().refine(isProtectedUrl, 'expected https, unless the URL is on this machine'),
});

/** Returns the URL of an issuer's keys (OpenID Connect Discovery 1.0, section 4). */
export async function discoverJwksUrl(issuer: string, signal: AbortSignal): Promise<string> {
  const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  const metadata = readCredentials(metadataSchema, await fetchDocument(url, signal), 'metadata', url);
  if (metadata.issuer !== issuer) throw unusable(`it describes the issuer ${metadata.issuer}, expected ${issuer}`);
  return metadata.jwks_uri;
}

/** Returns the text of a key set or of an issuer's metadata, within limits of time and size. */
export async function fetchDocument(url: string, signal: AbortSignal): Promise<string> {
  const response = await fetch(url, {
    headers: { accept: 'application/jwk-set+json, application/json' },
    // An attacker who could redirect this request could choose the keys that sign tokens.
    redirect: 'error',
    signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]),
  });
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw unusable(`the response has more than ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  if (response.status !== 200) throw unusable(`found status ${response.status}, expected 200`);
  return Buffer.concat(chunks).toString('utf8');
}

function unusable(reason: string): GrapevineError {
  return new GrapevineError('UPSTREAM_FAILED', `Cannot use the response: ${reason}.`);
}
