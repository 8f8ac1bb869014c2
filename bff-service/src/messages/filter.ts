import type { MessageInitShape } from '@bufbuild/protobuf';
import { definedOnly } from '@grapevine/shared/contracts/input/defined-only.ts';
import type { MessageFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import type { Filter, FilterSchema } from '../generated/grapevine/v1/messages_pb.ts';

/** Returns a filter as `messageFilterSchema` takes it. */
export function givenFilter(filter: Filter | undefined): unknown {
  return filter && { key: filter.key, author: filter.author, headers: filter.headers };
}

export function filterView(filter: MessageFilter | undefined): MessageInitShape<typeof FilterSchema> | undefined {
  return filter && definedOnly(filter);
}
