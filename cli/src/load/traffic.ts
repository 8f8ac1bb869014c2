import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Bodies } from './bodies.ts';
import { bodyOf, keyHeader } from './checks/published.ts';
import { type Profile, runPlaceholder } from './profile.ts';
import { weightedChoice } from './weighted-choice.ts';

/** The default number of topics: enough to spread the load, and few enough that each topic gets several messages. */
const defaultTopicCount = 8;
/** About the size of an order, a sensor reading or a line of chat. */
const defaultBodyBytes = 200;

/** A message that is unique across all runs. */
export interface LoadMessage {
  readonly idempotencyKey: string;
  readonly body: string;
  readonly contentType?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The topics and messages of one run, drawn as its profile says. */
export class Traffic {
  /** Prefix of the topics that only this run uses, without a slash at the end. */
  readonly prefix: string;
  /** Prefix of the idempotency keys of this run. */
  readonly keyPrefix: string;
  readonly topics: readonly string[];
  /** Patterns that select all topics of the run. */
  readonly patterns: readonly string[];
  readonly #random: Random;
  readonly #group: () => readonly string[];
  readonly #bytes: () => number;
  readonly #bodies: Bodies | undefined;
  #number = 0;

  /** `base` precedes the names that the run chooses itself, because a token may be limited to that prefix. */
  constructor({ topics, sizes, bodies, queue }: Profile, runId: string, base: string, random: Random) {
    this.keyPrefix = `load/${runId}/`;
    this.prefix = `${base}load/${runId}`;
    this.#random = random;
    this.#bodies = bodies;
    const groups = (topics ?? [{ name: this.prefix, count: defaultTopicCount, weight: 1 }])
      .filter(({ weight }) => weight > 0)
      .map(({ name: template, count, weight }) => {
        const name = template.replaceAll(runPlaceholder, runId);
        if (count === undefined) return { names: [name], pattern: name, weight };
        return { names: Array.from({ length: count }, (_, i) => `${name}/${i}`), pattern: `${name}/*`, weight };
      });
    this.topics = [...new Set(groups.flatMap(({ names }) => names))];
    const ofQueue = queue === undefined ? [] : [queue.topic];
    this.patterns = [...new Set([`${this.prefix}/*`, ...groups.map(({ pattern }) => pattern), ...ofQueue])];
    this.#group = weightedChoice(
      groups.map(({ names, weight }) => [names, weight]),
      random,
    );
    this.#bytes = weightedChoice(sizes?.map(({ bytes, weight }) => [bytes, weight]) ?? [[defaultBodyBytes, 1]], random);
  }

  topic(): string {
    const names = this.#group();
    return names[this.#random.below(names.length)] ?? '';
  }

  /**
   * Draws one of the profile's bodies. If the profile has no bodies, the body begins with the key, and is padded to
   * `bytes`.
   */
  message(bytes = this.#bytes()): LoadMessage {
    const idempotencyKey = `${this.keyPrefix}${this.#number++}`;
    if (this.#bodies === undefined) return { idempotencyKey, body: bodyOf(idempotencyKey, bytes) };
    const { texts, contentType } = this.#bodies;
    const body = texts[this.#random.below(texts.length)] ?? '';
    return { idempotencyKey, body, contentType, headers: { [keyHeader]: idempotencyKey } };
  }
}
