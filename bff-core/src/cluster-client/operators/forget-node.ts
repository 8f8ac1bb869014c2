import type { ForgetResponse, MissingLog } from '@grapevine/shared/contracts/cluster/forget.ts';
import type { Member } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Caller } from '../caller.ts';
import type { ClusterClient } from '../cluster-client.ts';

export interface ForgetReport {
  /** Name and origin of the node, and its last state. */
  readonly node: string;
  readonly origin: string;
  readonly state: Member['state'];
  readonly dryRun: boolean;
  /** The logs of which the node reported more entries than any other node has. */
  readonly missing: readonly MissingLog[];
  /**
   * Nodes that did not confirm the removal, because they did not respond. They learn of the removal from the other
   * nodes.
   */
  readonly unreached: readonly string[];
}

/** The methods of `ClusterClient` that `forgetNode` needs. */
export type ForgetCalls = Pick<ClusterClient, 'call' | 'callAt' | 'member' | 'within'>;

type Lost = Pick<Member, 'name' | 'state'>;

/** Timeout for nodes that do not respond, in milliseconds. Running nodes respond in a few milliseconds. */
const timeoutMs = 2_000;

/**
 * Removes a node that is gone for good from the member lists of all nodes. Its messages stay. Asks every other node, so
 * that all nodes forget the lost node immediately, and to find out what only the lost node had. Throws `NODE_ALIVE` if
 * the node is still running.
 */
export async function forgetNode(
  cluster: ForgetCalls,
  caller: Caller,
  name: string,
  dryRun: boolean,
): Promise<ForgetReport> {
  // A caller that may change the member list may also read it.
  const { subject, scopes } = caller.identity;
  const reader: Caller = {
    ...caller,
    identity: { subject, scopes: [...new Set([...scopes, 'cluster:read' as const])] },
  };
  const { members } = await cluster.call(reader, 'members', {});
  // Each step has its own timeout, because a lost node may use up the timeout of the first step.
  const timed = (): Caller => cluster.within(reader, timeoutMs);
  const others = members.filter((one) => one.name !== name && (one.state === 'alive' || one.state === 'suspect'));
  const plan = (node: string): Promise<ForgetResponse> =>
    cluster.callAt(timed(), node, 'forget', { node: name, dryRun: true });
  // Nodes that joined after the loss do not know the lost node, and one of these nodes may have returned `members`.
  const member =
    members.find((one) => one.name === name) ??
    (await Promise.all(others.map((one) => orUndefined(plan(one.name))))).find((one) => one !== undefined)?.member;
  if (member === undefined) {
    const known = members.map((one) => one.name).join(', ');
    throw new GrapevineError('NOT_FOUND', `There is no node called ${JSON.stringify(name)}; known: ${known}.`);
  }
  if (others.length === 0 && member.state === 'alive') {
    throw new GrapevineError('NODE_ALIVE', `Node ${name} is the only one that is running.`);
  }
  const [responses] = await Promise.all([askAll(name, others, plan), requireSilent(cluster, timed(), member)]);
  const missing = await missingEverywhere(cluster, timed(), [...responses.values()]);
  const confirmed = dryRun
    ? responses
    : await askAll(name, others, (node) => cluster.callAt(timed(), node, 'forget', { node: name, dryRun: false }));
  const unreached = others.filter((one) => !confirmed.has(one.name)).map((one) => one.name);
  return { node: name, origin: member.origin, state: member.state, dryRun, missing, unreached };
}

/** Throws if the node still responds to requests, for example because only its datagrams are lost. */
async function requireSilent(cluster: ForgetCalls, caller: Caller, { name, state }: Lost): Promise<void> {
  // If the node is not dead yet, the other nodes refuse to forget it, with a more precise error. A node that has left
  // may still respond while it stops.
  if (state !== 'dead') return;
  const response = await orUndefined(cluster.member(caller, name));
  if (response === undefined) return;
  throw new GrapevineError(
    'NODE_ALIVE',
    `Node ${name} is still running: it responds to requests, although other nodes do not receive its datagrams.`,
  );
}

/**
 * Returns the responses by node. Leaves out nodes that do not respond or do not know the member. Throws if no response
 * is left.
 */
async function askAll(
  lost: string,
  nodes: readonly Member[],
  ask: (node: string) => Promise<ForgetResponse>,
): Promise<ReadonlyMap<string, ForgetResponse>> {
  const found = new Map<string, ForgetResponse>();
  await Promise.all(
    nodes.map(async ({ name }) => {
      const response = await orUndefined(ask(name));
      if (response !== undefined) found.set(name, response);
    }),
  );
  if (found.size > 0) return found;
  const reason = `No node was able to forget ${lost}.`;
  throw new GrapevineError('UNAVAILABLE', reason, { retryAfterSeconds: 1 });
}

/**
 * Returns the logs of which the lost node had more entries than any remaining node. The nodes differ in what the lost
 * node last reported to them, and in what they have. So for each log, the largest reported size is compared with the
 * longest replica.
 */
async function missingEverywhere(
  cluster: ForgetCalls,
  caller: Caller,
  responses: readonly ForgetResponse[],
): Promise<MissingLog[]> {
  const missing = new Map<string, MissingLog>();
  for (const { origin, reported, held } of responses.flatMap((response) => response.missing)) {
    const known = missing.get(origin);
    missing.set(origin, {
      origin,
      reported: Math.max(reported, known?.reported ?? 0),
      held: Math.max(held, known?.held ?? 0),
    });
  }
  if (missing.size === 0) return [];
  const heads = await Promise.all(responses.map(({ node }) => orUndefined(cluster.callAt(caller, node, 'heads', {}))));
  for (const { origin, size } of heads.flatMap((response) => response?.heads ?? [])) {
    const known = missing.get(origin);
    if (known !== undefined && size > known.held) missing.set(origin, { ...known, held: size });
  }
  return [...missing.values()].filter(({ reported, held }) => reported > held);
}

/** Returns undefined if the node did not respond, or does not have what was asked for. Throws all other errors. */
async function orUndefined<Response>(call: Promise<Response>): Promise<Response | undefined> {
  try {
    return await call;
  } catch (error) {
    const timedOut = error instanceof DOMException && error.name === 'TimeoutError';
    const isMissing = error instanceof GrapevineError && (error.code === 'NOT_FOUND' || isOutage(error));
    if (timedOut || isMissing) return undefined;
    throw error;
  }
}

function isOutage({ code }: GrapevineError): boolean {
  return ['UNAVAILABLE', 'UPSTREAM_FAILED', 'UPSTREAM_TIMEOUT', 'OVERLOADED', 'INTERNAL_AUTH_FAILED'].includes(code);
}
