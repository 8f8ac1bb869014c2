import { limits } from '@grapevine/shared/contracts/limits.ts';
import { stateWaitMs } from '@grapevine/shared/contracts/node-api.ts';
import {
  decodeToken,
  encodeToken,
  isClosing,
  type Vector,
} from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { ClusterNode } from '../node/cluster-node.ts';

/**
 * Time in milliseconds between two checks whether a held-back read may proceed. The read waits until this node has
 * compared its messages with the other members' messages, which takes a second or more.
 */
const recheckMs = 100;

export interface Consistency {
  readonly consistency: string;
  readonly waitMs: number;
}

/**
 * Waits until this node has everything that the consistency token covers. Throws `NOT_YET` after `waitMs` milliseconds.
 * The error contains `have`, a token for what this node has.
 */
export async function awaitConsistency(service: ClusterNode, { consistency, waitMs }: Consistency): Promise<void> {
  if (await service.waitFor(decodeToken(consistency), waitMs)) return;
  throw notYet(service, waitMs);
}

/** Like `awaitConsistency`, but also waits while this node holds reads back because it may have missed an erasure. */
export async function awaitReadable(service: ClusterNode, request: Consistency, clock: Clock): Promise<void> {
  const endMs = clock.monotonicMs() + request.waitMs;
  await awaitConsistency(service, request);
  while (service.eligibility.comparison?.reviewReadHold()) {
    const leftMs = endMs - clock.monotonicMs();
    if (leftMs < 1) {
      const found = `Node ${service.name} may have missed erasures, and has yet to compare its messages.`;
      throw new GrapevineError('NOT_YET', found, { extensions: { have: encodeToken(service.views.vector()) } });
    }
    await pause(Math.min(recheckMs, leftMs), undefined, clock);
  }
}

function notYet(service: ClusterNode, waitMs: number): GrapevineError {
  return new GrapevineError(
    'NOT_YET',
    `Node ${service.name} does not have everything that the token covers after ${waitMs} ms.`,
    {
      extensions: { have: encodeToken(service.views.vector()) },
    },
  );
}

/**
 * Waits up to `stateWaitMs` until this node has the entries that `since` covers. A client that reads the newest message
 * of each key may have received these entries from another node. Without them, this node could mistake an older message
 * for the newest of its key, and the client would keep the older message.
 */
export async function awaitPosition(service: ClusterNode, since: Vector): Promise<void> {
  await service.waitFor(since, stateWaitMs);
}

/**
 * Returns the vector from which the reader with this `token` continues. Origins that this node does not know are kept,
 * because another node may have reported these origins. Their number is limited, so that the next token still has space
 * for all origins of this node. Only a forged token exceeds that limit.
 *
 * Waits until this node knows which logs the token summarises, because otherwise the node would send the messages of
 * those logs again. Throws `NOT_YET` if that takes too long.
 */
export async function resumeVector(service: ClusterNode, token: string | undefined): Promise<Vector | undefined> {
  if (token === undefined) return undefined;
  const vector = decodeToken(token);
  const closings = new Map([...vector].filter(([origin]) => isClosing(origin)));
  if (closings.size > 0 && !(await service.waitFor(closings, stateWaitMs))) throw notYet(service, stateWaitMs);
  const isKnown = (origin: string): boolean => service.head(origin) !== undefined || isClosing(origin);
  const room = Math.max(0, limits.tokenOrigins - service.views.vector().size);
  const unknown = [...vector].filter(([origin]) => !isKnown(origin)).slice(0, room);
  return new Map([...[...vector].filter(([origin]) => isKnown(origin)), ...unknown]);
}
