import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import type { OpenQueues } from '../queues/driver/open-queues.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import { expiredRevocations } from '../revocations/expired-revocations.ts';
import { signOuts } from '../revocations/sign-outs.ts';
import type { CommonHistory } from '../storage/retention/common-history.ts';
import { endedKeys } from '../storage/retention/ended-keys.ts';
import { finishedErasures } from '../storage/retention/finished-erasures.ts';
import { oldCuts } from '../storage/retention/old-cuts.ts';
import { type ExpiringRecords, RecordEraser } from '../storage/retention/record-eraser.ts';
import { ResultSweeper } from '../storage/retention/result-sweeper.ts';
import { RetentionRules } from '../storage/retention/rules.ts';
import { Sweeper, type SweeperParts } from '../storage/retention/sweeper.ts';
import type { NodeData } from './open-data.ts';
import { runTask, type Startup } from './startup.ts';

type AnySweeper = Pick<Sweeper<unknown>, 'start' | 'stop' | 'run'>;

/** Starts the tasks that erase the project's own records. `history` is needed only with `node.pruneAfterSeconds`. */
export function startSweepers(
  startup: Startup,
  { store }: NodeData,
  node: ClusterNode,
  queues: OpenQueues | undefined,
  { clock, history }: { readonly clock: Clock; readonly history: CommonHistory | undefined },
): void {
  const { retention, pruneAfterSeconds } = startup.config.node;
  const parts: SweeperParts = {
    store: store.log,
    hash: nodeTreeHash,
    clock,
    logger: startup.logger,
    onDamage: (damage) => node.suspect(damage),
    grace: pruneAfterSeconds === undefined ? undefined : history && { ms: pruneAfterSeconds * 1_000, history },
    // The voters need not be asked: this node knows all groups that were waiting for a message of the common history.
    work: queues?.work,
  };
  for (const one of createSweepers(parts, new RetentionRules(retention), queues?.records)) runTask(startup, one);
}

/** Returns the sweepers that a node needs, not started. */
export function createSweepers(
  parts: SweeperParts,
  rules: RetentionRules,
  ofQueues: readonly ExpiringRecords[] = [],
): AnySweeper[] {
  const { grace } = parts;
  const kinds = grace === undefined ? [signOuts] : [expiredRevocations(grace), finishedErasures(grace)];
  const sweepers: AnySweeper[] = [...kinds, ...ofQueues].map((records) => new RecordEraser({ ...parts, records }));
  if (grace !== undefined || rules.all.length > 0) sweepers.push(new ResultSweeper(parts));
  if (grace !== undefined && rules.hasKeys) sweepers.push(new Sweeper(parts, endedKeys(rules, grace)));
  if (grace !== undefined && rules.hasSizes) sweepers.push(new Sweeper(parts, oldCuts(grace)));
  return sweepers;
}
