import { isArchiveFailure } from '../../../cluster-node/src/storage/archive/archive-failure.ts';
import { checkDisks } from '../check/end-checks.ts';
import { SafetyViolation } from '../check/violation.ts';
import { trueWallMs } from '../node-clock.ts';
import type { World } from '../world.ts';
import { repeatLostErasures } from './acts/requests.ts';
import type { Ledger } from './ledger.ts';
import { Verdict } from './verdict.ts';
import { hasExpired, mustStay } from './written-message.ts';

/** Time between two verdicts, in simulated milliseconds. Each reads all messages on all nodes. */
const verdictEveryMs = 2_000;
/** By this time, the last short-lived messages have expired, and nodes that return have met the others. */
const firstVerdictMs = 6_000;
/** Several times the sum of a node's waits: for bodies, expiry, four passes of the archiver, and pruning. */
const timeoutMs = 90_000;

/**
 * Runs a cluster whose faults have ended until it has healed. Returns how long that took, in simulated milliseconds.
 * Throws a `SafetyViolation` if it does not heal.
 */
export async function awaitHealing(world: World, ledger: Ledger): Promise<number> {
  const startMs = world.nowMs();
  for (let afterMs = firstVerdictMs; ; afterMs += verdictEveryMs) {
    while (await world.step(startMs + afterMs));
    // A node that takes a new origin restarts at once.
    while (!world.nodes.every(({ running }) => running) && (await world.step(world.nowMs() + 1)));
    ledger.look();
    const verdict = new Verdict(world, ledger);
    const violation = verdict.violation(afterMs);
    if (violation !== undefined && afterMs >= timeoutMs) throw violation;
    if (violation !== undefined) {
      repeatLostErasures(world, ledger);
      continue;
    }
    if (!verdict.needsOperator) checkDisks(world);
    else world.situations.reached(world.nodes.length === 2 ? 'pair needs an operator' : 'cluster needs an operator');
    await readBodies(world, ledger);
    for (const node of world.nodes) world.watcher.ended(node);
    return afterMs;
  }
}

/** Reads the messages that must stay as a client would, through each node's reader of the archive. */
async function readBodies(world: World, { messages, rules }: Ledger): Promise<void> {
  const wallMs = trueWallMs(world.nowMs());
  const kept = messages.filter((message) => mustStay(message, rules, wallMs));
  for (const { name, process, disk } of world.nodes) {
    await process?.bodies.complete(kept.flatMap(({ id }) => disk.views?.message(id) ?? [])).catch((error: unknown) => {
      throw isArchiveFailure(error) ? new SafetyViolation('C17', `${name} could not read: ${String(error)}`) : error;
    });
  }
  const left = messages.filter((message) => message.wasArchived && hasExpired(message, rules, wallMs));
  world.situations.reached('expired body left the archive', left.length);
}
