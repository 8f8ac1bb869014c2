import { z } from 'zod';
import { limits } from '../contracts/limits.ts';
import { topicPatternSchema } from '../contracts/messages/topic-pattern.ts';
import { parsePeerAddress } from '../registry/peer-address.ts';
import { file, hostPort, intBetween, nodeHost, port, tls } from './fields.ts';
import { registry } from './registry-schema.ts';

export const defaultNodeName = 'node-1';

const gossip = z
  .strictObject({
    intervalMs: intBetween(10, 60_000)
      .default(200)
      .describe('Milliseconds between pulls, ±20 %. Higher: less idle traffic, slower repair of lost datagrams.'),
    fanout: intBetween(1, 16)
      .default(2)
      .describe(
        'Peers to pull from in each interval. Higher: messages spread faster, idle traffic grows proportionally.',
      ),
    push: z
      .boolean()
      .default(true)
      .describe(
        'Sends new messages to the peers without waiting for their pulls, if there are at most 16 peers. Off: peers pull every message, which takes one more round trip; the guarantees are the same.',
      ),
    maxDatagramBytes: intBetween(576, 65_507)
      .optional()
      .describe(
        'Largest datagram in bytes. Higher: fewer datagrams, each at about the same cost; but above the path MTU they are fragmented, and one lost fragment loses the whole datagram. Default: 1400; on a loopback address 65507, or 8192 if the system cannot send larger ones.',
      ),
    catchUpBytes: intBetween(16 * 1024, 1024 * 1024 * 1024)
      .default(4 * 1024 * 1024)
      .describe(
        'A node that lacks at least this many bytes of a peer’s data streams them over HTTP instead of pulling datagrams. Higher: nodes that are far behind catch up more slowly.',
      ),
    insecure: z
      .boolean()
      .default(false)
      .describe('Sends and accepts unencrypted datagrams. For experiments on one machine only.'),
    suspectAfterMs: intBetween(100, 600_000)
      .default(2_000)
      .describe(
        'A member that has not responded to pulls for this long is suspect. Higher: fewer false alarms, slower detection.',
      ),
    deadAfterMs: intBetween(200, 3_600_000)
      .default(10_000)
      .describe(
        'A suspect member that still does not respond after this time is dead and is probed only occasionally. Large clusters wait until gossip has reached all members and returned, if that takes longer.',
      ),
    forgetAfterMs: intBetween(10_000, 30 * 86_400_000)
      .default(3_600_000)
      .describe(
        'A member that has been dead or has left for this long is removed from the list. Higher: the halves of a partitioned cluster reconnect after longer partitions, but members that never return stay listed for longer.',
      ),
  })
  .prefault({})
  .describe('How nodes exchange messages and detect failures.');

const scrub = z
  .strictObject({
    bytesPerSecond: intBetween(16 * 1024, 1024 * 1024 * 1024)
      .default(1024 * 1024)
      .describe(
        'Most stored bytes to read and verify per second; down to a quarter of it under load. A short segment counts as 16 KiB. Higher: a large store can be checked within `passMs`, with more load on CPU and disk.',
      ),
    compareMs: intBetween(100, 24 * 3_600_000)
      .default(30_000)
      .describe('Milliseconds between two comparisons with a random peer, ±50 %. Lower: forks are found sooner.'),
    passMs: intBetween(0, 30 * 24 * 3_600_000)
      .default(3_600_000)
      .describe(
        'Milliseconds over which one complete check is spread. It takes longer if `bytesPerSecond` requires that. Lower: corruption is found sooner, and an idle node uses more CPU time. 0: always at the full rate.',
      ),
    pauseMs: intBetween(100, 7 * 24 * 3_600_000)
      .default(60_000)
      .describe('Milliseconds between the end of one complete check and the start of the next.'),
  })
  .prefault({})
  .describe('How a node checks its stored data in the background, and compares it with that of its peers.');

/** Ten years: more than anyone needs, and the number of seconds still fits into four bytes. */
const maxRetentionSeconds = 10 * 366 * 24 * 3_600;
/** Twice the largest message, so that a new message is not erased immediately. */
const minRetentionBytes = 2 * 1024 * 1024;

const retentionRule = z
  .strictObject({
    topics: topicPatternSchema.describe('A topic name, or a prefix followed by *; * alone matches every topic.'),
    maxAgeSeconds: intBetween(1, maxRetentionSeconds)
      .optional()
      .describe('Erases the bodies of older messages. Higher: more disk space.'),
    maxBytes: intBetween(minRetentionBytes, Number.MAX_SAFE_INTEGER)
      .optional()
      .describe(
        'Each topic keeps the newest messages up to this size; the bodies of older ones are erased. Higher: more disk space.',
      ),
    keep: z
      .enum(['newest-per-key'])
      .optional()
      .describe(
        'newest-per-key keeps the newest message of each key, however old it is. Others with the key are erased when they are older than `maxAgeSeconds`, or than a minute without it. Messages without a key are erased only by `maxAgeSeconds`. Cannot be combined with `maxBytes`.',
      ),
  })
  .refine(({ keep, maxBytes }) => keep === undefined || maxBytes === undefined, {
    path: ['maxBytes'],
    message:
      'cannot be combined with keep: nodes would erase different messages, depending on the order in which these arrive; use maxAgeSeconds',
  });
export type RetentionRule = z.output<typeof retentionRule>;

const nodeName = z.string().regex(/^[a-z0-9-]{1,63}$/);

/**
 * The most voters of work queues. More voters would make every settlement of a job slower. An even number is useful
 * only while the voters are being changed: four voters tolerate no more failures than three.
 */
const maxVoters = 7;

const queues = z
  .strictObject({
    voters: z
      .array(nodeName)
      .refine((names) => names.length <= maxVoters && new Set(names).size === names.length, {
        error: `expected at most ${maxVoters} different names of nodes`,
      })
      .default([])
      .describe(
        'Names of the 1, 3, 5 or 7 nodes that deliver jobs and decide conditional publishes; both need a majority of them. Without names, both are off. Must be the same on every node, except while one name is added or removed. Higher: more nodes may fail, and each settlement waits for more of them.',
      ),
    leaseMs: intBetween(1_000, 3_600_000)
      .default(30_000)
      .describe(
        'Milliseconds for which a worker has a job without extending its lease. Higher: the jobs of a worker that dies wait longer.',
      ),
  })
  .prefault({})
  .describe('Work queues.');

export const node = z
  .strictObject({
    name: nodeName.default(defaultNodeName).describe('Name of the node, unique in the cluster.'),
    host: nodeHost
      .prefault('127.0.0.1')
      .describe('Address to listen on for HTTP and UDP; 0.0.0.0 or :: for all addresses.'),
    advertiseHost: nodeHost
      .optional()
      .describe(
        'Address at which others reach this node. Default: `host`, or the first address of the machine that is not loopback if `host` is 0.0.0.0 or ::.',
      ),
    httpPort: port.min(1).default(7_101).describe('Port for BFFs, peers that catch up, health checks and metrics.'),
    udpPort: port.min(1).default(7_201).describe('Port for gossip.'),
    tls: tls.describe(
      'Serves HTTPS only, and the API only to callers with a certificate from an authority in `caFile`; health checks and metrics need none. The node also presents its certificate to peers. The files are reloaded when they change.',
    ),
    dataDir: file
      .default('data/node-1')
      .describe('Directory for the logs, views and key of this node. Nodes cannot share a directory.'),
    seeds: z
      .array(hostPort)
      .max(1_024)
      .default([])
      .describe('UDP addresses of some nodes, as `host:port`; the others are discovered through them.'),
    registry,
    gossip,
    scrub,
    queues,
    maxBodyBytes: intBetween(1, 1024 * 1024)
      .default(limits.messageBodyBytes)
      .describe('Largest message body in bytes. Higher: larger segments, so a lost datagram costs more.'),
    reserveBytes: z
      .int()
      .min(0)
      .optional()
      .describe(
        'Disk space that new messages, results and other data may not take, kept for revocations, erasures, settlements and retention. Default: 5 % of the disk, between 16 MiB and 1 GiB.',
      ),
    maxStreams: intBetween(10, 100_000)
      .default(1_000)
      .describe(
        'Maximum open streams of messages; further ones get OVERLOADED. A BFF needs up to three. Higher: each can take 1 MiB.',
      ),
    queueBytes: intBetween(1024 * 1024, 1024 * 1024 * 1024)
      .default(32 * 1024 * 1024)
      .describe(
        'Limit for accepted messages that are not committed yet, in bytes; above it, publishes get 503. Higher: more memory, longer waits.',
      ),
    retention: z
      .array(retentionRule)
      .max(64)
      .default([])
      .describe(
        'How long messages are kept. The first rule that matches a topic applies. Messages are kept forever if no rule matches or the rule has no limits. Must be the same on every node; otherwise nodes return different messages.',
      ),
    pruneAfterSeconds: intBetween(1, 10 * 365 * 86_400)
      .optional()
      .describe(
        'Removes the hashes of messages that have been erased for this long, so that disks stop growing. Their ids are `NOT_FOUND` afterwards. Absent: never. Must be the same on every node, and longer than the time between two audits; 604800 is a week. Higher: more disk space.',
      ),
  })
  .superRefine(({ registry: { kind }, seeds }, context) => {
    // Only the registry kind `static` uses the seeds. With other kinds, even invalid seeds are ignored.
    if (kind !== 'static') return;
    for (const [index, seed] of seeds.entries()) {
      try {
        parsePeerAddress(seed, 'seed');
      } catch (error) {
        const message = error instanceof Error ? error.message : String(error);
        context.addIssue({ code: 'custom', path: ['seeds', index], message: message.replace(/^seed: /, '') });
      }
    }
  })
  .prefault({})
  .describe('A node, which stores and replicates messages: `grapevine node`.');
