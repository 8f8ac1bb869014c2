/** Callers who stay within the limits of the API, but take as much as they can. They never wait for a response. */
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { World } from '../world.ts';

/** Each stream has a topic of its own. The other calls use the first one. */
export const greedyTopics = ['import/a', 'import/b', 'import/c'] as const;
const [greedyTopic] = greedyTopics;

const greedy: Caller = { identity: { subject: 'greedy', scopes: ['messages:read', 'messages:write'] } };
const unreachableToken = encodeToken(new Map([['f'.repeat(32), 1]]));

/** Makes the call with this number. */
export type GreedyCall = (bff: ClusterClient, number: number, world: World) => Promise<unknown>;

function draftOf(number: number, bytes: number) {
  return { topic: greedyTopic, body: `${number} `.padEnd(bytes, 'x'), idempotencyKey: `${number}` };
}

export const greedyCalls = {
  imports: (bff, number) => bff.publish(greedy, { messages: [draftOf(number, 4_000)] }),
  importsWithCopies: (bff, number, { nodes }) =>
    bff.publish(greedy, { messages: [draftOf(number, 4_000)], acks: Math.min(2, nodes.length) }),
  // The streams of bff-service choose their nodes by their principals, so most are not where the other publishes are.
  streams(bff, number, world) {
    const topic = world.pick(greedyTopics);
    return bff.publish(greedy, { messages: [{ ...draftOf(number, 4_000), topic }] }, topic);
  },
  waitsForCopies: (bff, number, { random }) => {
    const concern = { acks: 1 + random.below(limits.acks), timeoutMs: limits.waitMs - random.below(3) };
    return bff.publish(greedy, { messages: [draftOf(number, 10)], ...concern });
  },
  waitsForToken: (bff) => bff.messages(greedy, greedyTopic, { consistency: unreachableToken }),
  takesKeys: (bff, number) =>
    bff.publishIf(greedy, { message: { ...draftOf(number, 4_000), key: `${number}` }, newest: null }),
} satisfies Record<string, GreedyCall>;

export type GreedyName = keyof typeof greedyCalls;
