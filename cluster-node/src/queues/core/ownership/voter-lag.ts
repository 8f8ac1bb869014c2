import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';

/**
 * This node is behind a voter if it is missing entries that the voter had this many milliseconds earlier. Voters report
 * at least every second.
 */
const maxLagMs = 3_000;

interface Reports {
  /** When the voter last reported its vector. */
  newestMs: number;
  /** The time of the last report of which this node has everything. */
  coveredMs: number;
  /** The oldest report of which this node is still missing entries. */
  open: { readonly vector: Vector; readonly atMs: number } | undefined;
}

/**
 * Tells from the vectors in their votes whether this node is far behind other voters. The lag is measured in time,
 * because entries differ in size.
 */
export class VoterLag {
  readonly #applied: Vector;
  readonly #reports = new Map<string, Reports>();

  /** `applied`: what this node has. */
  constructor(applied: Vector) {
    this.#applied = applied;
  }

  report(voter: string, vector: Vector, nowMs: number): void {
    const reports = this.#reports.get(voter) ?? { newestMs: 0, coveredMs: Number.NEGATIVE_INFINITY, open: undefined };
    this.#reports.set(voter, reports);
    this.#review(reports);
    reports.newestMs = nowMs;
    // If the voter has lost entries since the open report, those entries may exist nowhere, so the new report replaces
    // the open report.
    if (reports.open === undefined || !covers(vector, reports.open.vector)) reports.open = { vector, atMs: nowMs };
  }

  /** False until the voter has reported. */
  isBehind(voter: string): boolean {
    const reports = this.#reports.get(voter);
    if (reports === undefined) return false;
    this.#review(reports);
    return reports.newestMs - reports.coveredMs > maxLagMs;
  }

  #review(reports: Reports): void {
    if (reports.open === undefined || !covers(this.#applied, reports.open.vector)) return;
    reports.coveredMs = reports.open.atMs;
    reports.open = undefined;
  }
}
