import type { AuditReport, Finding } from '@grapevine/shared/verifier/audit/report.ts';
import type { Output } from '../../context.ts';
import { painter } from '../../terminal/paint.ts';
import { printableLine } from '../../terminal/printable.ts';

interface Files {
  /** Whether there was no state, so that growth could not be proven. */
  readonly isFirst: boolean;
  readonly path: string;
  readonly evidence: readonly string[];
}

export function describeReport({ verdict, findings, nodes, state }: AuditReport, files: Files, output: Output): string {
  const { green, red, yellow, bold } = painter(output);
  const colour = { passed: green, behind: yellow, incomplete: yellow, failed: red }[verdict];
  const entries = state.logs.reduce((sum, { head }) => sum + head.size, 0);
  const summary = {
    passed: files.isFirst ? 'all nodes show the same history' : 'every log has only grown, at every node',
    behind: 'every log has only grown, but some nodes lack entries',
    incomplete: 'no violation was found, but not everything could be checked',
    failed: 'the cluster has not kept one history',
  }[verdict];
  const lines = [
    `${colour(bold(verdict))}: ${summary} (nodes: ${nodes.length}, logs: ${state.logs.length}, entries: ${entries})`,
    ...findings.map((finding) => `  ${finding.kind}: ${printableLine(describe(finding))}`),
    ...files.evidence.map((file) => `Evidence: ${file}`),
    ...(files.isFirst ? [`This was the first audit. Later ones compare with ${files.path}.`] : []),
  ];
  return `${lines.join('\n')}\n`;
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
      return `${finding.node} lacks ${finding.entries} of the entries that the previous audit saw`;
  }
}
