import { catchUpStep } from '@grapevine/shared/progress/progress.ts';
import type { Task } from '../background/scheduler.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import type { Startup } from './startup.ts';

/** Milliseconds between two reports: as often as the console asks. */
const intervalMs = 5_000;

/** Reports a catch-up like all other long work. */
export function reportingCatchUp({ progress }: Startup, node: ClusterNode): Task {
  const report = async (): Promise<undefined> => {
    const catchUp = node.catchUp();
    if (catchUp === null) progress.note({ step: catchUpStep, done: 0, total: null, hasEnded: true });
    else progress.note({ step: catchUpStep, done: catchUp.entries, total: catchUp.of });
  };
  return { name: 'reporting a catch-up', everyMs: intervalMs, step: report };
}
