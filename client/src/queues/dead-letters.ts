/** A job that failed for good. */
export interface DeadLetter {
  /** The id of the dead letter, which `redrive` and `discard` take. */
  readonly id: string;
  /** The id of the job. */
  readonly originalId: string | undefined;
  readonly topic: string;
  readonly key: string | undefined;
  /** The body as it was published. */
  readonly text: string;
  /** Why the last attempt failed. */
  readonly reason: string;
  readonly attempts: number;
  readonly failedAt: Date;
  /** Only with `encryption`, if the body could not be decrypted. `text` is then empty. */
  readonly error?: Error;
}

export interface DeadLetterPage {
  /** Oldest first. */
  readonly deadLetters: readonly DeadLetter[];
  /** Pass it as `after` to get the next page; undefined at the end. */
  readonly next: string | undefined;
}

/** A page as the API sends it: absent strings are empty, and 64-bit numbers are strings. */
export interface DeadLetterPageData {
  readonly deadLetters: readonly (Record<
    'id' | 'originalId' | 'topic' | 'key' | 'body' | 'reason' | 'failedMs',
    string
  > & {
    readonly attempts: number;
  })[];
  readonly next: string;
}

export function deadLetterPageFrom({ deadLetters, next }: DeadLetterPageData): DeadLetterPage {
  return {
    deadLetters: deadLetters.map(({ id, originalId, topic, key, body, reason, attempts, failedMs }) => ({
      id,
      originalId: originalId || undefined,
      topic,
      key: key || undefined,
      text: body,
      reason,
      attempts,
      failedAt: new Date(Number(failedMs)),
    })),
    next: next || undefined,
  };
}
