import { createHmac } from 'node:crypto';

const prefix = 'whsec_';

/** A webhook as the headers describe it. */
export interface SignedContent {
  /** Stays the same when the webhook is sent again, so that receivers can recognise repetitions. */
  readonly id: string;
  /** When it is sent. Receivers refuse old ones. */
  readonly atMs: number;
  readonly body: string;
}

/**
 * Returns the headers with which a receiver verifies a webhook, as in Standard Webhooks 1.0. There is one signature for
 * each secret, so that receivers can change to a new one at any time.
 */
export function signatureHeaders(
  { id, atMs, body }: SignedContent,
  secrets: readonly string[],
): Record<string, string> {
  const timestamp = Math.floor(atMs / 1_000).toString();
  const signatures = secrets.map((secret) => {
    const key = Buffer.from(secret.startsWith(prefix) ? secret.slice(prefix.length) : secret, 'base64');
    return `v1,${createHmac('sha256', key).update(`${id}.${timestamp}.`).update(body).digest('base64')}`;
  });
  return { 'webhook-id': id, 'webhook-timestamp': timestamp, 'webhook-signature': signatures.join(' ') };
}
