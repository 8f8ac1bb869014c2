import { builder } from './builder.ts';
import './scalars.ts';
import './node.ts';
import './topic.ts';
import './message-count.ts';
import './unread-count.ts';
import './publish.ts';
import './erase-message.ts';
import './message-schema.ts';
import './message-added.ts';
import './message-erased.ts';
import './oldest-message.ts';
import './message-seen.ts';
import './signal.ts';
import './presence.ts';
import './cluster.ts';
import './audit.ts';
import './forget.ts';
import './repair.ts';
import './revocation.ts';
import './limited-principal.ts';
import './queue-group.ts';
import './define-group.ts';
import './unsettled-message.ts';
import './dead-letter.ts';
import './job.ts';

/** The complete schema; each type is defined in the file with its name. */
export const schema = builder.toSchema();
