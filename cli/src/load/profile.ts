import { dirname, isAbsolute, join } from 'node:path';
import { expected } from '@grapevine/shared/contracts/input/expected.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { topicNameSchema } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { z } from 'zod';
import type { Context } from '../context.ts';
import { readDocument, readText } from '../files/read-document.ts';
import { type Bodies, bodiesIn, maxBodyBytes } from './bodies.ts';
import { type Mix, requestKinds } from './scenarios.ts';

/**
 * The most entries in a list of a profile. The scopes in a user's token name each entry of `topics` twice, and have a
 * limited length.
 */
const maxEntries = 16;
/**
 * The most topics of a run. The limit is needed because each topic gets a message before the load, and is read back
 * after the load.
 */
const maxTopics = 10_000;
/** In the name of a topic, this placeholder is replaced by the id of the run. */
export const runPlaceholder = '$RUN';
const longestRunId = '20260102030405-999999';

const weight = z.number().min(0).max(1_000_000);
const hasWeight = (entries: readonly { readonly weight: number }[]) => entries.some((entry) => entry.weight > 0);
const someWeight = 'expected at least one weight above 0';

const topicsSchema = z.strictObject({
  name: z
    .string()
    .refine(
      (name) => topicNameSchema.safeParse(`${name.replaceAll(runPlaceholder, longestRunId)}/${maxTopics}`).success,
      expected(`the name of a topic, such as rooms/${runPlaceholder}; for several, add count instead of *`),
    ),
  count: z.int().min(1).max(maxTopics).optional(),
  weight: weight.default(1),
});

const queueSchema = z
  .strictObject({
    name: topicNameSchema,
    topic: topicNameSchema.optional(),
    /** The default leaves time for a change of owner, and then a whole lease. */
    waitSeconds: z.number().min(1).max(86_400).default(90),
  })
  .transform((queue) => ({ ...queue, topic: queue.topic ?? queue.name }));

const partsSchema = z.strictObject({
  bodies: z.string().min(1).optional(),
  queue: queueSchema.optional(),
  mix: z
    .strictObject(Object.fromEntries(requestKinds.map((kind) => [kind, weight.optional()])), {
      error: (issue) =>
        issue.code === 'unrecognized_keys'
          ? `found ${issue.keys.map((key) => JSON.stringify(key)).join(', ')}, expected ${requestKinds.join(', ')}`
          : undefined,
    })
    .refine((mix) => Object.values(mix).some((share = 0) => share > 0), someWeight)
    .optional(),
  sizes: z
    .array(z.strictObject({ bytes: z.int().min(1).max(maxBodyBytes), weight: weight.default(1) }))
    .max(maxEntries)
    .refine(hasWeight, someWeight)
    .optional(),
  topics: z
    .array(topicsSchema)
    .max(maxEntries)
    .refine(hasWeight, someWeight)
    .refine(
      (topics) => topics.reduce((sum, { count = 1 }) => sum + count, 0) <= maxTopics,
      `expected at most ${maxTopics} topics in all`,
    )
    .optional(),
});

const profileSchema = partsSchema
  .refine(({ bodies, sizes }) => !(bodies && sizes), 'expected either bodies or sizes')
  .refine(({ queue, mix }) => !(queue && mix) || (mix['job'] ?? 0) > 0, {
    path: ['mix'],
    error: 'expected a weight for job, because the profile names a queue',
  });

/** A queue on which an application's own workers work. */
export type ApplicationQueue = z.output<typeof queueSchema>;

/** One topic, or with `count`, the topics `name/0`, `name/1` and so on, which share the weight. */
export type TopicGroup = z.infer<typeof topicsSchema>;

/** What a run sends. What is absent comes from the scenario. */
export interface Profile {
  readonly mix?: Mix | undefined;
  readonly sizes?: readonly { readonly bytes: number; readonly weight: number }[] | undefined;
  readonly topics?: readonly TopicGroup[] | undefined;
  readonly bodies?: Bodies | undefined;
  readonly queue?: ApplicationQueue | undefined;
}

/** Reads YAML or JSON. Throws an error that names the line or the member that is wrong. */
export async function readProfile(file: string, context: Context): Promise<Profile> {
  const { bodies, ...parts } = parseInput(profileSchema, await readDocument(file, context), file);
  const profile = { ...parts, mix: parts.mix ?? (parts.queue && { job: 1 }) };
  if (bodies === undefined) return profile;
  const path = isAbsolute(bodies) ? bodies : join(dirname(file), bodies);
  return { ...profile, bodies: bodiesIn(await readText(path, context), path) };
}
