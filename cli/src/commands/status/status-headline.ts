import type { Health } from '@grapevine/shared/health/cluster-health.ts';
import { isInStep } from '@grapevine/shared/verifier/agreement/finding.ts';
import type { Painter } from '../../terminal/paint.ts';
import { printableLine } from '../../terminal/printable.ts';
import type { Status } from './status-report.ts';

/** Returns the first line of `status`. It begins with `equal` only if the server reports equal roots. */
export function headline(status: Status, health: Health, paint: Painter): string {
  const cell = status.cell === undefined ? '' : `cell ${printableLine(status.cell)}: `;
  const [colour, line] = verdictLine(status, health);
  return cell + paint[colour](printableLine(line));
}

function verdictLine(status: Status, health: Health): readonly ['green' | 'yellow' | 'red', string] {
  const { consistency, finding } = status;
  const { replicas, cause, unchecked } = health;
  if (replicas === 'invalid') return ['red', `invalid: ${cause}; run \`grapevine audit\``];
  if (replicas === 'forked') return ['red', `forked: ${cause} of a log; \`grapevine compare A B\` shows which`];
  if (consistency.verdict === 'unreachable') return ['red', `unreachable: ${cause ?? whyUnknown(status)}`];
  if (finding.kind === 'incomplete') return ['yellow', `incomplete: ${cause}`];
  if (finding.kind === 'behind' || (consistency.verdict !== 'equal' && !isInStep(finding))) {
    return ['yellow', `behind: ${cause ?? 'some replicas lack messages that others have'}`];
  }
  const line = agreementLine(status, health);
  const flaw = cause ?? (unchecked.length === 0 ? undefined : 'not everything was checked');
  if (flaw !== undefined) return ['yellow', `${line}, but ${flaw}`];
  return [finding.kind === 'proven' ? 'green' : 'yellow', line];
}

function whyUnknown({ nodes, consistency }: Status): string {
  const isLate =
    nodes.some(({ reachable }) => !reachable) || consistency.pairs.some(({ state }) => state === 'unreachable');
  return isLate ? 'some replicas responded late' : `only ${nodes.length} of the members were compared`;
}

function agreementLine({ nodes, consistency, finding, proofAgeMs }: Status, { replicas }: Health): string {
  const isEqual = consistency.verdict === 'equal';
  const all = `${isEqual ? 'equal' : 'in step'}: all ${nodes.length} replicas`;
  if (replicas === 'differing') return `${all} have the same ${isEqual ? 'root' : 'history'}`;
  if (replicas === 'single') return 'equal: there is one replica';
  if (finding.kind === 'unproven') return `${all} are reported to agree, not proven (${finding.reason})`;
  const isNow = proofAgeMs === undefined || (isEqual && finding.kind === 'proven' && finding.isExact);
  return isNow ? `${all} agree` : `${all} agree, up to ${(proofAgeMs / 1_000).toFixed(1)} s ago`;
}
