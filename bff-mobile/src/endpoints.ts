import type { Endpoint } from './endpoint.ts';
import { withQueryForm } from './query-form.ts';
import { auditEndpoints } from './routes/audit.ts';
import { consistencyEndpoints } from './routes/consistency.ts';
import { deadLetterEndpoints } from './routes/dead-letters.ts';
import { jobEndpoints } from './routes/jobs.ts';
import { messageEndpoints } from './routes/message.ts';
import { countEndpoints } from './routes/message-count.ts';
import { outboxEndpoints } from './routes/outbox.ts';
import { overviewEndpoints } from './routes/overview.ts';
import { presenceEndpoints } from './routes/presence.ts';
import { publishEndpoints } from './routes/publish.ts';
import { publishIfEndpoints } from './routes/publish-if.ts';
import { queueEndpoints } from './routes/queues.ts';
import { revocationEndpoints } from './routes/revocations.ts';
import { schemaEndpoints } from './routes/schemas.ts';
import { signalEndpoints } from './routes/signals.ts';
import { syncEndpoints } from './routes/sync.ts';
import { pageEndpoints } from './routes/topic-messages.ts';
import { topicEndpoints } from './routes/topics.ts';
import { unreadEndpoints } from './routes/unread.ts';

/** The whole API, in the order of its reference. */
export const endpoints: readonly Endpoint[] = [
  ...overviewEndpoints,
  ...topicEndpoints,
  ...pageEndpoints,
  ...countEndpoints,
  ...unreadEndpoints,
  ...publishEndpoints,
  ...publishIfEndpoints,
  ...messageEndpoints,
  ...syncEndpoints,
  ...outboxEndpoints,
  ...signalEndpoints,
  ...presenceEndpoints,
  ...schemaEndpoints,
  ...queueEndpoints,
  ...jobEndpoints,
  ...deadLetterEndpoints,
  ...revocationEndpoints,
  ...auditEndpoints,
  ...consistencyEndpoints,
].flatMap(withQueryForm);
