import type { Health } from '@grapevine/shared/health/cluster-health.ts';
import { isInStep } from '@grapevine/shared/verifier/agreement/finding.ts';
import type { Painter } from '../../terminal/paint.ts';
import { printableLine } from '../../terminal/printable.ts';
import type { Status } from './status-report.ts';

/** Returns the first line of `status`. It begins with `equal` only if the server reports equal roots. */
export function headline(status: Status, health: Health, paint: Painter): string {
  const cell = status.cell === undefined ? '' : `cell ${printableLine(status.cell)}: `;
  return `${cell}${verdictLine(status, health, paint)}`;
}

function verdictLine(status: Status, health: Health, paint: Painter): string {
  const { nodes, consistency, finding } = status;
  const { yellow, red } = paint;
  const { differences } = health;
  const besides = differences === undefined ? '' : `; ${printableLine(differences)}`;
  if (health.replicas === 'invalid') return red('invalid: a response does not verify; run `grapevine audit`');
  if (health.replicas === 'forked') {
    return red('forked: replicas have different histories of a log; `grapevine compare A B` shows which');
  }
  if (consistency.verdict === 'unreachable') return red(`unreachable: some replicas did not respond${besides}`);
  if (finding.kind === 'incomplete') {
    return yellow(`incomplete: ${printableLine(finding.missing.join(', '))} could not be compared${besides}`);
  }
  if (finding.kind !== 'behind' && (consistency.verdict === 'equal' || isInStep(finding)))
    return agreementLine(status, health, paint);
  const blocked = nodes
    .filter(({ reachable, trouble }) => reachable && trouble !== null)
    .map(({ name }) => printableLine(name));
  const outlook = blocked.length === 0 ? 'gossip will deliver them' : `${blocked.join(', ')} cannot store messages now`;
  return yellow(`behind: some replicas lack messages that others have; ${outlook}${besides}`);
}

function agreementLine(
  status: Status,
  { replicas, differences, problems }: Health,
  { green, yellow }: Painter,
): string {
  const { nodes, consistency, finding, proofAgeMs } = status;
  const isEqual = consistency.verdict === 'equal';
  const all = `${isEqual ? 'equal' : 'in step'}: all ${nodes.length} replicas`;
  if (replicas === 'differing') {
    return yellow(`${all} have the same ${isEqual ? 'root' : 'history'}, but ${printableLine(`${differences}`)}`);
  }
  const but = problems.length === 1 ? '; there is 1 problem' : `; there are ${problems.length} problems`;
  const finish = (line: string, colour = green): string => (problems.length === 0 ? colour(line) : yellow(line + but));
  if (replicas === 'single') return finish('equal: there is one replica');
  if (finding.kind === 'unproven') {
    return finish(`${all} are reported to agree, not proven (${printableLine(finding.reason)})`, yellow);
  }
  const isNow = proofAgeMs === undefined || (isEqual && finding.kind === 'proven' && finding.isExact);
  return finish(isNow ? `${all} agree` : `${all} agree, up to ${(proofAgeMs / 1_000).toFixed(1)} s ago`);
}
