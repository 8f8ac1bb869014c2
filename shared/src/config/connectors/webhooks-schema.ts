import { z } from 'zod';
import { limits } from '../../contracts/limits.ts';
import { messageFilterSchema } from '../../contracts/messages/message-filter.ts';
import { readableTopicSchema } from '../../contracts/messages/topic-name.ts';
import { baseUrl, file, host, intBetween, networks, port } from '../fields.ts';
import { expressions } from './expressions-schema.ts';

/** The most endpoints for webhooks. Each endpoint waits for messages with a separate request. */
const maxEndpoints = 256;
const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
/** The delays that Standard Webhooks recommends. Together they last three days. */
const usualRetryDelaysMs = [
  5_000,
  5 * minuteMs,
  30 * minuteMs,
  ...[2, 5, 10, 14, 20, 24].map((hours) => hours * hourMs),
];
/** Base64 of 24 to 64 bytes, as the specification requires. */
const secretPattern = /^(whsec_)?(?=.{32,88}$)([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;
/** Headers that describe the request itself. */
const ownHeaders =
  /^(webhook-.*|host|content-length|content-type|transfer-encoding|connection|keep-alive|upgrade|expect|te|trailer)$/i;

const headerName = z
  .string()
  .regex(/^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,100}$/, 'expected the name of a header')
  .refine((name) => !ownHeaders.test(name), 'this header cannot be set');

const endpoint = z.strictObject({
  url: baseUrl
    .refine((url) => {
      const { username, password, hash } = URL.parse(url) ?? {};
      return !username && !password && !hash;
    }, 'expected a URL without a user name, password or fragment; set credentials in `headers`')
    .describe('Receives the webhooks by POST.'),
  topics: z
    .array(readableTopicSchema)
    .min(1)
    .max(limits.groupTopics)
    .describe(
      'Topics whose messages are sent. They cannot change once messages were sent: add an endpoint with another name instead.',
    ),
  filter: messageFilterSchema
    .optional()
    .describe(
      'Sends only messages with this `key`, `author` and `headers`. Cannot change once messages were sent or skipped.',
    ),
  jsonata: expressions.optional().describe('Filters messages by their content, and reshapes them.'),
  ordered: z
    .boolean()
    .default(false)
    .describe(
      'Sends messages with the same key one after the other, in order. A message that fails then holds up the later ones of its key, until its last retry. Cannot change once messages were sent.',
    ),
  secrets: z
    .array(z.string().regex(secretPattern, 'expected whsec_ followed by 24 to 64 bytes in base64'))
    .min(1)
    .max(2)
    .describe(
      'Secrets that the receiver verifies signatures with: whsec_ followed by 24 to 64 random bytes in base64. While there are two, every webhook has a signature for each.',
    ),
  headers: z
    .record(
      headerName,
      z
        .string()
        .max(4_096)
        .regex(/^[\t\x20-\x7e]*$/, 'expected ASCII characters'),
    )
    .default({})
    .describe('Additional headers, such as `authorization`.'),
  timeoutMs: intBetween(100, 60_000)
    .default(20_000)
    .describe(
      'Milliseconds within which the receiver must respond. Higher: a receiver that hangs occupies more connections.',
    ),
  retryDelaysMs: z
    .array(intBetween(100, limits.retryDelayMs))
    .max(limits.attempts - 1)
    .default(usualRetryDelaysMs)
    .describe(
      'Milliseconds before each retry of a webhook; one that still fails becomes a dead letter. Empty: no retries. Default: nine retries within three days.',
    ),
  concurrency: intBetween(1, 100)
    .default(10)
    .describe('Most requests at the same time. Higher: more load on the receiver.'),
});

export const webhooks = z
  .strictObject({
    host: host.prefault('127.0.0.1').describe('Address to listen on; 0.0.0.0 or :: for all addresses.'),
    port: port.default(8_084).describe('Port of the health checks and metrics.'),
    gateway: baseUrl.default('http://127.0.0.1:8080').describe('Base URL of the gateway.'),
    tokenFile: file
      .default('data/secrets/webhooks.token')
      .describe(
        'File with an API key or token for the gateway. It needs the scopes `queues:work` and `messages:read`. Read again when the gateway refuses it.',
      ),
    allowedAddresses: networks.describe(
      'Addresses and networks (CIDR) that endpoints may have although they are private, loopback, link-local or metadata addresses. Without them, only public addresses are allowed.',
    ),
    endpoints: z
      .record(z.string().regex(/^[a-z0-9-]{1,63}$/, 'expected 1 to 63 characters of a-z 0-9 -'), endpoint)
      .refine((all) => Object.keys(all).length <= maxEndpoints, `expected at most ${maxEndpoints} endpoints`)
      .default({})
      .describe('Endpoints by name.'),
  })
  .prefault({})
  .describe('The service that sends messages to HTTP endpoints: `grapevine webhooks`.');
