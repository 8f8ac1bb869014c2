import type { X509Certificate } from 'node:crypto';
import { z } from 'zod';
import { type AuthorityPorts, decode, get, readDirectory } from './authority.ts';
import type { RenewalWindow } from './renewal-time.ts';

const time = z.iso.datetime({ offset: true }).transform(Date.parse);
const infoSchema = z.object({
  suggestedWindow: z
    .object({ start: time, end: time })
    .refine(({ start, end }) => start < end, 'expected an end after the start'),
  explanationURL: z.string().optional().catch(undefined),
});

/**
 * Node does not decode the extension "authority key identifier" (RFC 5280 section 4.2.1.1). This matches its DER as
 * hex: the OID, the heads of an octet string and a sequence, and the tag and length of the identifier. That spares the
 * gateway an ASN.1 library. A wrong match would be harmless: the authority would reject the id, and the gateway would
 * renew on its own schedule.
 */
const keyIdentifier = /^(?:..)*0603551d2304(?:81|82..)?..30(?:81|82..)?..80(..)(.*)/;

/** Returns the name of a certificate by RFC 9773 section 4.1; undefined if it does not name its authority's key. */
export function certificateId({ raw, serialNumber }: X509Certificate): string | undefined {
  const [, length, rest] = keyIdentifier.exec(raw.toString('hex')) ?? [];
  if (length === undefined || rest === undefined) return undefined;
  // In DER, a number whose first bit is set would be negative.
  const serial = /^[0-7]/.test(serialNumber) ? serialNumber : `00${serialNumber}`;
  const parts = [rest.slice(0, 2 * Number.parseInt(length, 16)), serial];
  return parts.map((hex) => Buffer.from(hex, 'hex').toString('base64url')).join('.');
}

export interface RenewalInfo {
  readonly window: RenewalWindow;
  /** The URL of a page on which the authority gives its reason, such as a revocation. */
  readonly explanation: string | undefined;
  /** When to ask again. */
  readonly waitMs: number | undefined;
}

/** Asks the authority when to renew a certificate. Undefined if the authority does not offer renewal information. */
export async function readRenewalInfo(
  directory: string,
  certificate: X509Certificate,
  ports: AuthorityPorts,
): Promise<RenewalInfo | undefined> {
  const { renewalInfo } = await readDirectory(directory, ports);
  const id = certificateId(certificate);
  if (renewalInfo === undefined || id === undefined) return undefined;
  const reply = await get(`${renewalInfo.replace(/\/$/, '')}/${id}`, ports);
  const { suggestedWindow, explanationURL: explanation } = decode(infoSchema, reply);
  return { window: { startMs: suggestedWindow.start, endMs: suggestedWindow.end }, explanation, waitMs: reply.waitMs };
}
