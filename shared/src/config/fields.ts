/** Schemas that several sections of the configuration use. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { isListenable } from '../registry/one-machine.ts';

/** A whole number within these bounds, which are included. */
export const intBetween = (min: number, max: number) => z.int().min(min).max(max);

export const port = intBetween(0, 65_535);

/**
 * Accepts IPv6 addresses in brackets, as in a URL. Without quotes, YAML parses `::` as a map and `[::]` as a list, also
 * in environment variables; both are converted back.
 */
const toHost = (value: unknown): unknown => {
  if (typeof value === 'string') return value.replace(/^\[(.*:.*)\]$/, '$1');
  return [{ ':': null }, [{ ':': null }]].some((one) => isDeepStrictEqual(value, one)) ? '::' : value;
};
const notListenable = 'expected an address of this machine, 0.0.0.0 or :: for all, or a host name';

/** The address that a service listens on. */
export const host = z.preprocess(toHost, z.string().min(1).max(255).refine(isListenable, notListenable));
/** Like `host`, but short enough that a member record with two such hosts fits into the smallest datagram. */
export const nodeHost = z.preprocess(
  toHost,
  z
    .string()
    .regex(/^[A-Za-z0-9._:-]{1,120}$/, 'expected a host name or IP address of at most 120 characters')
    .refine(isListenable, notListenable),
);
export const hostPattern = z
  .string()
  .regex(
    /^(\*\.)?[a-z0-9-]+(\.[a-z0-9-]+)*$/,
    'expected a host name in lower case without a port, optionally after *.',
  );
export const hostPort = z.string().regex(/^(\[[0-9a-fA-F:]+\]|[^:\s]+):\d{1,5}$/, 'expected host:port');
export const baseUrl = z.url({ protocol: /^https?$/, error: 'expected a URL that begins with http:// or https://' });
/** Unlike `z.url`, this accepts a backslash in the user name, as accounts of Windows domains have one. */
export const serverUrl = (protocol: RegExp, error: string) =>
  z
    .string()
    .trim()
    .refine((text) => protocol.test(URL.parse(text)?.protocol ?? ''), { error, abort: true })
    .meta({ format: 'uri' });
export const file = z.string().min(1);
export const passwordOptions = {
  password: z
    .string()
    .min(1)
    .max(1_024)
    .optional()
    .describe('Password. Set it in the environment, or use passwordFile, to keep it out of the file.'),
  passwordFile: file.optional().describe('File that contains only the password.'),
};

export const cellName = z.string().regex(/^[a-z][a-z0-9-]{0,31}$/, 'expected a letter and up to 31 of a-z 0-9 -');

/**
 * The default size limit of a request. It fits a message with the largest body and all its headers, even if JSON
 * escapes every byte of the message (6 bytes each). Every hop must accept a message that a node accepts.
 */
export const largestRequestBytes = 2 * 1024 * 1024;

/** The files that one side of a mutual TLS connection needs. */
export const tlsFiles = {
  certFile: file.describe('Certificate of this process, followed by its intermediate certificates (PEM).'),
  keyFile: file.describe('Private key of the certificate (PEM).'),
  caFile: file.describe('Certificate authorities that are trusted for the certificates of other processes (PEM).'),
};
export const tls = z.strictObject(tlsFiles).optional();

/**
 * The TLS options for connections to other systems. Unlike between our own services, a certificate of this process is
 * optional.
 */
export const clientTls = z
  .strictObject({
    caFile: file.optional().describe('Certificate authorities to trust (PEM). Default: those of the system.'),
    certFile: file.optional().describe('Certificate of this client (PEM), if the server requires one.'),
    keyFile: file.optional().describe('Private key of that certificate (PEM).'),
  })
  .refine(({ certFile, keyFile }) => (certFile === undefined) === (keyFile === undefined), {
    error: 'expected certFile and keyFile together',
  })
  .optional();

/** The most entries in a list of networks, because the gateway searches these lists for every request. */
const maxNetworks = 1_000;
export const networks = z
  .array(
    z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()], {
      error: 'expected an IP address or network in CIDR notation',
    }),
  )
  .max(maxNetworks)
  .default([]);
