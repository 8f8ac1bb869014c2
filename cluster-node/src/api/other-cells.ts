import type { OperationName, RequestOf } from '@grapevine/shared/contracts/operations.ts';
import { decodeToken, isClosing, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { decodeCursor, splitCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { ClusterNode } from '../node/cluster-node.ts';

type Field = 'consistency' | 'since' | 'after' | 'before';

/**
 * For each operation, the fields besides `consistency` that contain a client's cursor or consistency token. In other
 * operations, `after` is a name, and `since` is sent by a node, so these fields are not checked.
 */
const positionFields: Partial<Record<OperationName, readonly Field[]>> = {
  readPage: ['after', 'before'],
  readState: ['after', 'before'],
  countMessages: ['after', 'since'],
  countUnread: ['since'],
  inspectGroup: ['after'],
  sync: ['since'],
  stream: ['since'],
};

/**
 * How long to wait for the unknown logs in a token or cursor before rejecting it, in milliseconds. Such a log may
 * belong to a node that has just joined this cell, and whose first message is still on its way.
 */
const newNodeMs = 1_000;
/** Cursors with these origins stand for a time, not for a message. */
const noOrigin = /^(0+|f+)$/;

/**
 * Throws `INVALID_CURSOR` for a consistency token or cursor that names only logs of which this node has never heard. A
 * read would otherwise wait for those logs in vain, or continue at a position that means nothing here. Throws `NOT_YET`
 * instead while this node may be missing logs of its own cell.
 */
export async function rejectOtherCells(
  service: ClusterNode,
  cell: string,
  operation: OperationName,
  request: Readonly<Record<string, unknown>>,
): Promise<void> {
  for (const [field, text] of positionsIn(operation, request)) {
    if (typeof text !== 'string') continue;
    const isCursor = field === 'after' || field === 'before';
    const vector = isCursor ? vectorOfCursor(text) : decodeToken(text);
    if (!isForeign(service, vector)) continue;
    await service.waitFor(vector, newNodeMs);
    if (!isForeign(service, vector)) continue;
    const what = isCursor ? 'cursor' : 'consistency token';
    if (mayMissLogs(service)) {
      throw new GrapevineError('NOT_YET', `Node ${service.name} does not know the logs of this ${what} yet.`);
    }
    const message = `This ${what} is from another cell: it names no log that ${service.name} of the cell ${cell} knows.`;
    throw new GrapevineError('INVALID_CURSOR', message);
  }
}

function positionsIn(operation: OperationName, request: Readonly<Record<string, unknown>>): [Field, unknown][] {
  const fields: Field[] = ['consistency', ...(positionFields[operation] ?? [])];
  const positions = operation === 'readOverview' ? (request as RequestOf<'readOverview'>).positions : [];
  return [
    ...fields.map((field): [Field, unknown] => [field, request[field]]),
    ...positions.map(({ since }): [Field, unknown] => ['since', since]),
  ];
}

function vectorOfCursor(cursor: string): Vector {
  const { origin, seq } = decodeCursor(splitCursor(cursor).position);
  return new Map(noOrigin.test(origin) ? [] : [[origin, seq + 1]]);
}

/**
 * Whether this node may not know all logs of its own cell yet, because it is not ready or is catching up. For example,
 * a node that has started with an empty directory is missing even the log of its own earlier origin.
 */
function mayMissLogs(service: ClusterNode): boolean {
  const self = service.members().find(({ name }) => name === service.name);
  return service.unready() !== undefined || service.catchUp() !== null || self?.catchingUp === true;
}

function isForeign(service: ClusterNode, vector: Vector): boolean {
  const origins = [...vector.keys()].filter((origin) => !isClosing(origin));
  if (origins.length === 0 || origins.some((origin) => service.head(origin) !== undefined)) return false;
  return !service.members().some(({ origin }) => vector.has(origin));
}
