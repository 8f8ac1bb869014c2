import type { OriginRepair, RepairRequest } from '@grapevine/shared/contracts/cluster/repair.ts';

/** A repair that an operator requested: of corrupted data (`RepairRun`) or of forked logs (`AdoptRun`). */
export interface RepairTask {
  /** Whether everything has been tried. */
  readonly complete: boolean;
  /** Indexes whose lists of runs were corrupted. */
  readonly indexes?: number;
  /** Resolves when the repair has finished or was stopped. */
  run(): Promise<void>;
  /** The result for each log so far. */
  report(): OriginRepair[];
}

/** A request to replace this node's branch of forked logs with the branch of the member `adopt`. */
export type AdoptRequest = RepairRequest & { readonly adopt: string };
