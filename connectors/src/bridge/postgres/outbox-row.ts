import { copyHeaders } from '../copied-headers.ts';
import type { SourceMessage } from '../incoming/source.ts';
import type { RowName } from './anchors.ts';

/** The types that the column `body` can have, with the content type of rows that name none. */
export const contentTypes = {
  jsonb: 'application/json',
  json: 'application/json',
  text: 'text/plain',
  bytea: 'application/octet-stream',
} as const;
export type BodyType = keyof typeof contentTypes;

/** No node accepts a larger body. The content of larger rows is not read, because one value can have a gigabyte. */
export const maxRowBytes = 1024 * 1024 + 64 * 1024;

/** A row of the outbox as the bridge reads it. */
export interface OutboxRow extends RowName {
  readonly uuid: string;
  readonly storedMs: number | null;
  /** Null if the row is too large. */
  readonly content: {
    readonly subject: string | null;
    readonly key: string | null;
    readonly contentType: string | null;
    /** A string with their JSON if they are not an object. */
    readonly headers: Readonly<Record<string, string>> | string | null;
  } | null;
  /** NULL is published as an empty body, which deletes its key. */
  readonly body: Uint8Array | null;
}

export function messageOf(row: OutboxRow, bodyType: BodyType): SourceMessage {
  const { turn, id, hash, uuid, storedMs, content, body } = row;
  const message = {
    position: `${turn}:${id}`,
    mark: hash,
    id: uuid,
    ...(storedMs === null ? {} : { storedMs }),
    subject: content?.subject ?? '',
    body: body ?? new Uint8Array(),
  };
  if (content === null) return { ...message, headers: {}, defect: `the row has more than ${maxRowBytes} bytes` };
  const { key, contentType, headers } = content;
  const columns = {
    [copyHeaders.contentType]: contentType ?? contentTypes[body === null ? 'text' : bodyType],
    ...(key === null ? {} : { [copyHeaders.key]: key }),
  };
  if (typeof headers !== 'string') return { ...message, headers: { ...headers, ...columns } };
  return { ...message, headers: columns, defect: `expected an object in the column headers, found ${headers}` };
}
