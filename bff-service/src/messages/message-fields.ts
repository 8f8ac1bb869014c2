/** Converts between protobuf messages and the messages of nodes. */

import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import type { EveryField } from '@grapevine/shared/contracts/input/every-field.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import {
  type Draft,
  draftSchema,
  type Message,
  type PublicMessage,
} from '@grapevine/shared/contracts/messages/message.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import type * as proto from '../generated/grapevine/v1/messages_pb.ts';
import { given } from '../given.ts';

/** Returns a message as clients receive it. */
export function messageView(message: Message): proto.Message {
  return {
    $typeName: 'grapevine.v1.Message' as const,
    id: message.id,
    topic: message.topic,
    body: message.body,
    contentType: message.contentType,
    key: message.key ?? '',
    headers: message.headers,
    author: message.author,
    createdAt: timestampFromMs(hlcHexMs(message.hlc)),
    origin: message.origin,
    seq: BigInt(message.seq),
  } satisfies EveryField<PublicMessage>;
}

/** Decodes a message that a client publishes. Throws `INVALID_TOPIC` or `INVALID_ARGUMENT`. */
export function readDraft(draft: proto.Draft): Draft {
  const fields = {
    topic: requireTopicName(draft.topic),
    body: draft.body,
    contentType: given(draft.contentType),
    key: given(draft.key),
    headers: draft.headers,
    idempotencyKey: given(draft.idempotencyKey),
  } satisfies EveryField<Draft>;
  return parseInput(draftSchema, fields, 'message');
}
