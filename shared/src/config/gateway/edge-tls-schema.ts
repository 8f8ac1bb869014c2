import { z } from 'zod';
import { file } from '../fields.ts';

export const edgeTls = z
  .strictObject({
    certFile: file.describe(
      'Certificate of the gateway, followed by its intermediate certificates (PEM). Reloaded when it changes.',
    ),
    keyFile: file.describe('Private key of the certificate (PEM).'),
    clientCaFile: file
      .optional()
      .describe('Certificate authorities (PEM). If set, clients need a certificate that is signed by one of them.'),
    minVersion: z.enum(['TLSv1.2', 'TLSv1.3']).default('TLSv1.2').describe('Oldest TLS version that clients may use.'),
    hstsSeconds: z
      .int()
      .min(0)
      .max(63_072_000)
      .default(31_536_000)
      .describe('How long browsers use only HTTPS for this host (HSTS, RFC 6797); 0 sends no such header.'),
  })
  .optional()
  .describe('Serves HTTPS to clients. The admin listener always uses HTTP.');
export type EdgeTlsConfig = NonNullable<z.output<typeof edgeTls>>;
