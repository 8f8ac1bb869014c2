import { type AuditReport, type Finding, verdictOf } from '@grapevine/shared/verifier/audit/report.ts';
import type { Output } from '../../context.ts';
import { painter } from '../../terminal/paint.ts';
import { printableLine } from '../../terminal/printable.ts';

interface Files {
  /** Whether there was no state, so that growth could not be proven. */
  readonly isFirst: boolean;
  /** Whether this audit has pinned the keys that it found. */
  readonly isFirstUse: boolean;
  readonly path: string;
  readonly evidence: readonly string[];
}

export function describeReport(report: AuditReport, files: Files, output: Output): string {
  const { verdict, findings, nodes, unsigned, state } = report;
  const { green, red, yellow, bold } = painter(output);
  const colour = { passed: green, behind: yellow, incomplete: yellow, pruned: yellow, failed: red }[verdict];
  const entries = state.logs.reduce((sum, { head }) => sum + head.size, 0);
  const summary = {
    passed: whatPassed(report, files),
    behind: 'every log has only grown, but some nodes lack entries',
    incomplete: 'no violation was found, but not everything could be checked',
    pruned: 'the nodes no longer prove that every log has only grown',
    failed: findings.some(({ kind }) => kind !== 'invalid' && verdictOf[kind] === 'failed')
      ? 'the cluster has not kept one history'
      : 'some responses do not verify',
  }[verdict];
  const lines = [
    `${colour(bold(verdict))}: ${summary} (nodes: ${nodes.length}, logs: ${state.logs.length}, entries: ${entries})`,
    ...findings.map((finding) => `  ${finding.kind}: ${printableLine(describe(finding))}`),
    ...files.evidence.map((file) => `Evidence: ${file}`),
    ...(files.isFirst ? [`This was the first audit. Later ones compare with ${files.path}.`] : []),
    ...(files.isFirstUse
      ? ['Taken on trust: that the keys which have signed are those of your nodes. They are pinned now.']
      : []),
    ...(unsigned.length > 0
      ? [`Not checked for ${unsigned.join(', ')}: that the heads are recent, complete and their own.`]
      : []),
  ];
  return `${lines.join('\n')}\n`;
}

function whatPassed({ nodes, unsigned }: AuditReport, { isFirst }: Files): string {
  if (unsigned.length > 0) return 'the heads that were shown contradict neither each other nor earlier audits';
  if (!isFirst) return 'every log has only grown, at every node';
  return nodes.length === 1 ? 'the only node has signed for its history' : 'all nodes show the same history';
}

function describe(finding: Finding): string {
  switch (finding.kind) {
    case 'forked':
    case 'rewritten': {
      const older = finding.olderAt.join(', ') || 'an earlier audit';
      const { size } = finding.proof.older;
      return `log ${finding.origin} differs within its first ${size} entries between ${older} and ${finding.newerAt.join(', ')}`;
    }
    case 'lost':
    case 'missing': {
      const hope = finding.kind === 'missing' ? '; a node that is down may have the others' : '';
      return `log ${finding.origin} had ${finding.head.size} entries, and the nodes show ${finding.size}${hope}`;
    }
    case 'invalid':
      return `${finding.node}, log ${finding.origin}: ${finding.reason}`;
    case 'unreachable':
      return `${finding.node}: ${finding.reason}`;
    case 'behind':
      return `${finding.node} lacks ${finding.entries} of the entries that another node had when the audit began`;
    case 'pruned':
      return `log ${finding.origin} has no proof from size ${finding.size}. Expect this only if the last audit is older than node.pruneAfterSeconds; then continue with --accept ${finding.origin}`;
    case 'new-key':
      return `${finding.node} signs with a key that is not pinned. If the operator confirms it: --accept-key ${finding.origin}`;
    case 'missing-key':
      return `${finding.node} is no longer listed as a member. If the operator confirms it: --accept-key ${finding.origin}`;
    case 'disputed':
      return finding.reason;
    case 'unsigned':
      return `${finding.node} returned no statement. To pass without one: --allow-unsigned`;
  }
}
