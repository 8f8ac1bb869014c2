import type { Grapevine, Publication } from '@grapevine/client/connect.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { z } from 'zod';
import { readRecord } from '../route-record.ts';
import type { Source } from './source.ts';

/** Positions that release 0.2.0 saved have only `place` and `position`. */
const progressSchema = z
  .object({
    place: z.string(),
    position: z.string(),
    mark: z.string().optional(),
    anchors: z.unknown().optional(),
    /** The name of the stream in idempotency keys. This name is kept when the stream is only renamed. */
    keyPlace: z.string().optional(),
    /**
     * Whether idempotency keys contain marks, so that two messages with one position have different keys. A route that
     * release 0.2.0 began keeps using keys without marks until its stream loses messages: the route may have copied
     * messages after its saved position, which only the old keys recognize.
     */
    hasMarkedKeys: z.boolean().default(false),
    /**
     * How often the stream has begun again under the same name. This count is part of the keys, because the marks of
     * Redis entries can repeat too.
     */
    renumberings: z.int().default(0),
    /**
     * The name of the route, once the idempotency keys contain the name. The value is kept when the configuration
     * changes.
     */
    keyRoute: z.string().optional(),
  })
  .transform(({ keyPlace, ...rest }) => ({ ...rest, keyPlace: keyPlace ?? rest.place }));

/** How far an incoming route has come, and how it makes idempotency keys from there on. */
export type Progress = Readonly<z.output<typeof progressSchema>>;

/**
 * Returns the progress with which a route begins to read a source. New messages never get the idempotency keys of
 * copied messages.
 */
export function progressAt({ place, start }: Source, before: Progress | undefined, isRenumbered: boolean): Progress {
  const { keyPlace = place, hasMarkedKeys = true, renumberings = 0, keyRoute } = before ?? {};
  const progress = { place, ...start, keyPlace, hasMarkedKeys, renumberings, keyRoute };
  if (!isRenumbered) return progress;
  if (keyPlace !== place) return { ...progress, keyPlace: place };
  return { ...progress, hasMarkedKeys: true, renumberings: renumberings + 1 };
}

const key = 'position';
/**
 * Average time between two saves of a busy route, in milliseconds. After a crash, what was copied in this time is read
 * again, and recognized by the keys of the messages.
 */
const saveMs = 5_000;
/**
 * Saves that can follow each other without a pause. A route with few messages then knows its last message after a
 * crash, and notices if the source has lost that message.
 */
const maxBurst = 20;
/** The position is stored again after this time, because retention may erase old messages. In milliseconds. */
const renewMs = 86_400_000;

/** The progress of a route, stored as the newest message of a topic. */
export class SavedPosition {
  readonly #topic: string;
  readonly #clock: Clock;
  #saved: Progress | undefined;
  #savedMs = Number.NEGATIVE_INFINITY;
  #allowedMs = Number.NEGATIVE_INFINITY;

  private constructor(topic: string, clock: Clock, saved: Progress | undefined) {
    this.#topic = topic;
    this.#clock = clock;
    this.#saved = saved;
  }

  /** Throws if the newest message with its key is not a position. */
  static async read(topic: string, grapevine: Pick<Grapevine, 'messages'>, clock: Clock): Promise<SavedPosition> {
    const newest = await readRecord(grapevine, topic, key);
    if (newest === undefined) return new SavedPosition(topic, clock, undefined);
    const { data } = progressSchema.safeParse(newest.body);
    if (data === undefined) throw new Error(`the message ${newest.id} in ${topic} is not the position of a route`);
    return new SavedPosition(topic, clock, data);
  }

  /**
   * Returns where to continue; undefined for a new route. `own`, the progress of this process, is more recent than what
   * was saved, unless another instance has changed the idempotency keys.
   */
  resume(own: Progress | undefined): Progress | undefined {
    const saved = this.#saved ?? own;
    return saved?.keyPlace === own?.keyPlace && saved?.renumberings === own?.renumberings ? own : saved;
  }

  /** Returns the message that saves a position, if it is time to do so. The first call always returns the message. */
  drafts(now: Progress): Publication[] {
    const nowMs = this.#clock.monotonicMs();
    const isSame = this.#saved?.position === now.position;
    if (nowMs < (isSame ? this.#savedMs + renewMs : this.#allowedMs)) return [];
    this.#saved = now;
    this.#savedMs = nowMs;
    this.#allowedMs = Math.max(this.#allowedMs, nowMs - maxBurst * saveMs) + saveMs;
    return [{ topic: this.#topic, key, body: now }];
  }

  /** Returns the message that saves the position of a route that stops, unless `drafts` has returned it. */
  lastDrafts(now: Progress): Publication[] {
    return this.#saved?.position === now.position ? [] : [{ topic: this.#topic, key, body: now }];
  }
}
