import { createHash } from 'node:crypto';
import type { Job } from '@grapevine/client/connect.ts';

/** A job as the client library delivers it. */
export function jobOf(text: string, changes: Partial<Job> = {}): Job {
  return {
    id: createHash('sha256').update(text).digest('hex'),
    topic: 'orders/eu',
    author: 'ada',
    body: text,
    text,
    contentType: 'text/plain; charset=utf-8',
    headers: {},
    key: undefined,
    endsKey: false,
    createdAt: new Date(),
    attempt: 1,
    fencingToken: 1n,
    idempotencyKey: undefined,
    signal: new AbortController().signal,
    progress: async () => undefined,
    ...changes,
  };
}
