import { isIP } from 'node:net';
import { z } from 'zod';
import { file, intBetween, port } from './fields.ts';

const serverPattern = /^(?:\[([0-9a-fA-F:]+)\]|([0-9.]+))(?::(\d{1,5}))?$/;

const notServer = 'expected an IP address, or one with a port';

/** Whether Node's resolver accepts `text` as a server; it throws for anything else. */
function isServer(text: string): boolean {
  const [, v6 = '', v4 = '', portText = '53'] = serverPattern.exec(text) ?? [];
  const at = Number(portText);
  return isIP(v6 + v4) !== 0 && at >= 1 && at <= 65_535;
}

/** Options for DNS queries that nodes and upstreams share. */
export const dnsQuestion = {
  kind: z.literal('dns'),
  intervalMs: intBetween(100, 3_600_000)
    .default(30_000)
    .describe(
      'Longest time between two queries. A and AAAA records are queried again after their TTL if that is shorter, but at most once a second. Higher: fewer queries, but new instances are discovered later.',
    ),
  servers: z
    .array(z.string().regex(serverPattern, notServer).refine(isServer, notServer))
    .min(1)
    .max(8)
    .optional()
    .describe('DNS servers, as `address` or `address:port`. Default: those of the system.'),
};
export const dnsName = z.string().min(1).max(253);

export const registry = z
  .discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('static') }),
    z.strictObject({
      kind: z.literal('file'),
      path: file.describe(
        'A file with one `host:port` per line; `#` begins a comment. It must be valid at the start, and is reloaded when it changes.',
      ),
    }),
    z.strictObject({
      ...dnsQuestion,
      name: dnsName.describe(
        'A DNS name with SRV records, or with A or AAAA records if `port` is set. The search list and `ndots` of /etc/resolv.conf apply, unless it ends with a dot.',
      ),
      port: port.min(1).optional().describe('Gossip port of the nodes at the addresses of `name`.'),
    }),
  ])
  .default({ kind: 'static' })
  .describe(
    'How a node discovers its first peers, at most 1,024. static: from `seeds`, which the other kinds ignore. After an empty or invalid result, the last good list stays in use.',
  );
