import { z } from 'zod';
import { limits } from '../../contracts/limits.ts';
import { messageFilterSchema } from '../../contracts/messages/message-filter.ts';
import { readableTopicSchema, topicNameSchema } from '../../contracts/messages/topic-name.ts';
import { topicPatternSchema } from '../../contracts/messages/topic-pattern.ts';
import { isInternalTopic } from '../../log/internal-topics.ts';
import { baseUrl, clientTls, file, host, intBetween, passwordOptions, port, serverUrl } from '../fields.ts';
import { redisUrl, tlsIsUnused, tlsIsUsed } from '../redis-fields.ts';
import { expressions } from './expressions-schema.ts';
import { deletesRowsOfOthers, outbox } from './outbox-schema.ts';

/** The most routes of the bridge. Each route waits for messages with a separate request. */
const maxRoutes = 256;

const natsServer = {
  servers: z
    .array(
      serverUrl(/^(nats|tls):$/, 'expected nats://host:port, or tls://host:port for TLS').refine(
        (url) => (URL.parse(url)?.password ?? '') === '',
        'expected no password in the URL; use password or passwordFile',
      ),
    )
    .min(1)
    .max(16)
    .describe('Servers of one NATS cluster, such as nats://nats.example.org:4222; tls:// requires TLS.'),
  credentialsFile: file.optional().describe('File with the credentials of a user (.creds).'),
  user: z.string().min(1).max(256).optional().describe('User name, with password or passwordFile.'),
  ...passwordOptions,
  token: z.string().min(1).max(1_024).optional().describe('Token, instead of a user name.'),
  tls: clientTls.describe('Certificates for TLS.'),
  stream: z
    .string()
    .regex(/^[^\s.*>/\\]{1,255}$/, 'expected the name of a stream: no spaces and none of . * > / \\')
    .describe('Name of the stream.'),
};

const redis = z
  .strictObject({
    url: redisUrl,
    ...passwordOptions,
    tls: clientTls.describe('Certificates for rediss://.'),
    key: z.string().min(1).max(512).describe('Key of the stream.'),
  })
  .refine(tlsIsUsed, tlsIsUnused);

const isOne = (...systems: readonly (object | undefined)[]): boolean => systems.filter(Boolean).length === 1;

const start = z
  .union([z.enum(['new', 'all']), z.iso.datetime({ offset: true })], {
    error: 'expected new, all, or a time with its zone, such as 2026-12-31T00:00:00Z',
  })
  .default('new')
  .describe(
    'Where a new route begins: with the messages that are published from now on, with all that are stored, or with those since a time. Changes nothing later: the route continues where it was.',
  );

const acks = intBetween(1, limits.acks)
  .default(1)
  .describe(
    'Nodes that must have a message on disk before the route continues. Higher: no message is lost with a disk, but each request takes longer.',
  );

const jsonata = expressions.optional().describe('Filters messages by their content, and reshapes them.');

const trim = z
  .strictObject({
    maxLength: z.int().min(1).optional().describe('Entries that the stream keeps.'),
    maxAgeMs: z.int().min(1_000).optional().describe('Milliseconds for which the stream keeps an entry.'),
  })
  .refine(({ maxLength, maxAgeMs }) => (maxLength ?? maxAgeMs) !== undefined, 'expected maxLength or maxAgeMs');

const otherTopic = z.strictObject({
  topic: topicNameSchema
    .refine(
      (name) => !isInternalTopic(name) && !name.startsWith('bridge/'),
      'expected no topic of the nodes or the bridge',
    )
    .describe('Topic of the copies.'),
  acks,
});

const outgoing = z
  .strictObject({
    direction: z.literal('out').describe('Copies topics to the other system, or to another topic.'),
    topics: z
      .array(topicPatternSchema.refine((name) => !isInternalTopic(name), 'expected no topic of the nodes'))
      .min(1)
      .max(limits.groupTopics)
      .describe(
        'Topics to copy: names, or prefixes followed by *. They cannot change once the route has copied something: add a route with another name.',
      ),
    filter: messageFilterSchema
      .optional()
      .describe(
        'Copies only messages with this `key`, `author` and `headers`. Cannot change once messages were copied or skipped.',
      ),
    jsonata,
    start,
    to: otherTopic.optional().describe('Another topic of this cluster, instead of another system.'),
    nats: z
      .strictObject({
        ...natsServer,
        subject: z
          .string()
          .regex(/^[^\s*>]{1,255}$/, 'expected a subject without spaces and wildcards')
          .refine((text) => !text.split('.').includes(''), 'expected a subject in which no part is empty')
          .default('{topic}')
          .describe('Subject of the copies. {topic} stands for the topic, with dots instead of slashes.'),
      })
      .optional()
      .describe('The stream of NATS JetStream to write to.'),
    redis: redis
      .safeExtend({ trim: trim.optional().describe('Removes old entries, even if they have not been read.') })
      .optional()
      .describe('The Redis stream to write to.'),
  })
  .refine(({ nats, redis, to }) => isOne(nats, redis, to), 'expected nats, redis or to')
  .refine(({ topics, to }) => to === undefined || !topics.includes(to.topic), {
    path: ['to', 'topic'],
    error: 'expected a topic that is not one of `topics`',
  });

const incoming = z
  .strictObject({
    direction: z.literal('in').describe('Copies messages of the other system to a topic.'),
    topic: z
      .string()
      .refine((topic) => readableTopicSchema.safeParse(topic.replaceAll('{subject}', 'subject')).success, {
        error: 'expected a topic, in which {subject} can stand for the subject of a message',
      })
      .describe('Topic of the copies. {subject} stands for the subject, with slashes instead of dots.'),
    start: start.unwrap().optional().describe(`${start.description} Default: new; with postgres, always all.`),
    allowJobHeaders: z
      .boolean()
      .optional()
      .describe(
        'Whether the producers in the other system may control jobs by headers: delay, repeat or prioritize them, or hide them from groups. With false, the route drops these headers. Default: true.',
      ),
    jsonata,
    acks,
    nats: z
      .strictObject({
        ...natsServer,
        subject: z
          .string()
          .regex(/^\S{1,255}$/, 'expected a subject, such as orders.>')
          .optional()
          .describe(
            'Copies only messages with this subject, in which * stands for one part and > for all further ones. Default: all.',
          ),
      })
      .optional()
      .describe('The stream of NATS JetStream to read.'),
    redis: redis.optional().describe('The Redis stream to read.'),
    postgres: outbox.optional().describe('The outbox table of PostgreSQL to read.'),
  })
  .refine(({ nats, redis, postgres }) => isOne(nats, redis, postgres), 'expected nats, redis or postgres')
  .refine(({ postgres, start = 'all' }) => postgres === undefined || start === 'all', {
    path: ['start'],
    error: 'expected all, because every row of an outbox is published',
  });

const route = z.discriminatedUnion('direction', [outgoing, incoming], { error: 'expected direction: out or in' });

export const bridge = z
  .strictObject({
    host: host.prefault('127.0.0.1').describe('Address to listen on; 0.0.0.0 or :: for all addresses.'),
    port: port.default(8_085).describe('Port of the health checks and metrics.'),
    gateway: baseUrl.default('http://127.0.0.1:8080').describe('Base URL of the gateway.'),
    tokenFile: file
      .default('data/secrets/bridge.token')
      .describe('File with an API key or token for the gateway. Read again when the gateway refuses it.'),
    routes: z
      .record(z.string().regex(/^[a-z0-9-]{1,63}$/, 'expected 1 to 63 characters of a-z 0-9 -'), route)
      .refine((all) => Object.keys(all).length <= maxRoutes, `expected at most ${maxRoutes} routes`)
      .refine(
        (all) => !deletesRowsOfOthers(Object.values(all).flatMap((one) => ('postgres' in one && one.postgres) || [])),
        'expected no keepSeconds for a table that several routes read, because one would delete rows that another has not published',
      )
      .default({})
      .describe('Routes by name.'),
  })
  .prefault({})
  .describe('The service that copies messages to and from other systems: `grapevine bridge`.');
