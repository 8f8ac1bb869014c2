/**
 * A write-ahead record for routes whose idempotency keys contain only a message's position, and not its mark (see
 * `SourcePosition`). If the source stream loses copied messages unnoticed, new messages get the positions and so the
 * keys of the lost messages, and are skipped as duplicates. The saved position lags behind, and cannot reveal every
 * such loss. So before such a route publishes a batch, it records the batch's last message as its *intent*.
 */
import type { Grapevine, Publication } from '@grapevine/client/connect.ts';
import { z } from 'zod';
import type { Progress } from './saved-position.ts';
import type { Copied, SourceMessage } from './source.ts';

const intentSchema = z.object({ place: z.string(), keyPlace: z.string(), position: z.string(), mark: z.string() });
type Intent = z.output<typeof intentSchema>;

/** Processes whose last intents are read: one page. The intents of earlier processes were overtaken long ago. */
const maxProcesses = 100;
/** Orders the sequence numbers of JetStream and the entry ids of Redis. */
const { compare } = new Intl.Collator('en', { numeric: true });

/** The furthest message that any instance of a route has begun to copy. */
export class CopyIntents {
  readonly #topic: string;
  /** Each process has its own key, so that a slow instance does not replace the intent of a faster instance. */
  readonly #key = crypto.randomUUID();
  #furthest: Intent | undefined;

  /** `route`: the name of its topics, `bridge/NAME`. */
  constructor(route: string) {
    this.#topic = `${route}.intents`;
  }

  /**
   * Returns the furthest message after `progress` that may have been copied with its keys; undefined if there is none.
   */
  async readAfter(progress: Progress | undefined, grapevine: Pick<Grapevine, 'messages'>): Promise<Copied | undefined> {
    this.#furthest = undefined;
    if (progress === undefined || progress.hasMarkedKeys) return undefined;
    const { messages } = await grapevine.messages(this.#topic, { last: maxProcesses, newestPerKey: true });
    this.#furthest = messages
      .flatMap(({ body }) => intentSchema.safeParse(body).data ?? [])
      .filter(({ keyPlace, position }) => keyPlace === progress.keyPlace && compare(position, progress.position) > 0)
      .sort((a, b) => compare(a.position, b.position))
      .at(-1);
    return this.#furthest;
  }

  /** Returns what has to be stored before a batch that ends with `last` is published. */
  drafts({ place, keyPlace, hasMarkedKeys }: Progress, last: SourceMessage | undefined): Publication[] {
    if (hasMarkedKeys || last === undefined) return [];
    if (this.#furthest !== undefined && compare(last.position, this.#furthest.position) <= 0) return [];
    const body = { place, keyPlace, position: last.position, mark: last.mark };
    return [{ topic: this.#topic, key: this.#key, body }];
  }
}
