import { isArchiveFailure } from '../../../cluster-node/src/archive/archive-failure.ts';
import { SafetyViolation } from '../check/violation.ts';
import { trueWallMs } from '../node-clock.ts';
import { repeatLostErasures } from './acts/requests.ts';
import type { Ledger } from './ledger.ts';
import { Verdict } from './verdict.ts';
import type { BadMemberWorld } from './world.ts';
import { hasExpired, mustStay } from './written-message.ts';

/** Time between two verdicts, in simulated milliseconds. Each reads all messages on all nodes. */
const verdictEveryMs = 2_000;
/** By this time, the last short-lived messages have expired, and nodes that return have met the others. */
const firstVerdictMs = 6_000;
/** Time between two passes of the archiver, in milliseconds. The nodes would take 15 to 20 minutes. */
const passEveryMs = 12_000;
/** Several times the sum of a node's waits: for bodies, expiry, four passes of the archiver, and pruning. */
const timeoutMs = 90_000;

/**
 * Runs a cluster whose faults have ended until it has healed. Returns how long that took, in simulated milliseconds.
 * Throws a `SafetyViolation` if it does not heal.
 */
export async function awaitHealing(world: BadMemberWorld): Promise<number> {
  await world.run(firstVerdictMs - verdictEveryMs);
  for (let afterMs = firstVerdictMs; ; afterMs += verdictEveryMs) {
    await world.run(verdictEveryMs);
    // A node that takes a new origin restarts at once.
    while (!world.nodes.every(({ running }) => running)) await world.run(1);
    world.ledger.look();
    const verdict = new Verdict(world);
    const violation = verdict.violation(afterMs);
    if (violation !== undefined && afterMs >= timeoutMs) throw violation;
    if (violation !== undefined) {
      repeatLostErasures(world);
      if (world.settings.archiveAfterSeconds > 0 && afterMs % passEveryMs === 0) await world.skipToArchivePass();
      continue;
    }
    if (!verdict.needsOperator) world.checkDisks();
    else world.situations.reached(world.nodes.length === 2 ? 'pair needs an operator' : 'cluster needs an operator');
    await world.until(readBodies(world, world.ledger));
    return afterMs;
  }
}

/** Reads the messages that must stay as a client would, through each node's reader of the archive. */
async function readBodies(world: BadMemberWorld, { messages, rules }: Ledger): Promise<void> {
  const wallMs = trueWallMs(world.time.nowMs);
  const kept = messages.filter((message) => mustStay(message, rules, wallMs));
  for (const { name, node } of world.nodes) {
    await node.bodies.complete(kept.flatMap(({ id }) => node.views.message(id) ?? [])).catch((error: unknown) => {
      throw isArchiveFailure(error) ? new SafetyViolation('C17', `${name} could not read: ${String(error)}`) : error;
    });
  }
  const left = messages.filter((message) => message.wasArchived && hasExpired(message, rules, wallMs));
  world.situations.reached('expired body left the archive', left.length);
}
