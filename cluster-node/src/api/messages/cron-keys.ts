import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import { repetitionOf } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { isSharedKey } from '@grapevine/shared/identity/publish-rules.ts';
import { keyOfTopic } from '../../storage/views/state-records.ts';
import type { Views } from '../../storage/views/views.ts';

/**
 * Throws `FORBIDDEN` if an end user publishes with the shared key of a cron job. The message would end that job, and
 * only services may schedule jobs. A node can protect only the cron jobs that have reached it.
 */
export function requireNoCronKey(
  views: Pick<Views, 'earlierOfKey'>,
  identity: Identity,
  drafts: readonly Draft[],
): void {
  for (const [index, { topic, key }] of drafts.entries()) {
    if (key === undefined || !isSharedKey(identity, topic, key)) continue;
    const [newest] = views.earlierOfKey(keyOfTopic(topic, key));
    if (newest === undefined || repetitionOf(newest.entry.headers) === undefined) continue;
    const detail = `The key ${JSON.stringify(key)} belongs to a cron job. Replacing it requires the scope messages:write.`;
    throw new GrapevineError('FORBIDDEN', detail, { extensions: { message: index } });
  }
}
