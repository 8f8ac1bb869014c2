/** Proves that every log of a cluster has only grown since earlier audits, and that all nodes show the same history. */
import { z } from 'zod';
import { signedHeadSchema } from '../../contracts/node-api.ts';
import { nodeNameSchema } from '../../contracts/repair.ts';
import { nobleHeadVerifier } from '../../log/head.ts';
import { signedHeadOf } from '../signed-head.ts';
import type { AuditSource } from './audit-source.ts';
import { AuditedNodes } from './audited-nodes.ts';
import { compareHeads } from './compare-heads.ts';
import {
  type AuditReport,
  type AuditState,
  type Behind,
  type Finding,
  type KnownLog,
  verdictOf,
  verdicts,
} from './report.ts';

export interface AuditOptions {
  /** The `state` of the previous report; absent in the first audit. */
  readonly state?: unknown;
  /** Milliseconds since 1970. */
  readonly nowMs: number;
  /** Milliseconds after which missing entries count as lost although a node is down. Default: a day. */
  readonly graceMs?: number | undefined;
  /** Logs whose remembered heads are dropped, after a fork or a loss has been dealt with. */
  readonly accept?: readonly string[] | undefined;
}

const auditStateSchema: z.ZodType<AuditState> = z.object({
  version: z.literal(1),
  logs: z.array(
    z.object({ head: signedHeadSchema, nodes: z.array(nodeNameSchema), missingSinceMs: z.int().optional() }),
  ),
});

/** Long enough to repair a machine. Without a limit, a node that stays down could hide a loss for ever. */
const defaultGraceMs = 86_400_000;

/** The state that an audit was given is not that of a report. */
export class AuditStateError extends Error {
  override readonly name = 'AuditStateError';
}

/**
 * Audits the cluster behind `source`. Trusts only `state`. A node that fails is a finding; throws if not even the list of nodes can be read,
 * and throws `AuditStateError`.
 */
export async function auditLogs(source: AuditSource, options: AuditOptions): Promise<AuditReport> {
  const known = knownLogs(options);
  const nodes = await AuditedNodes.read(source);
  const findings: Finding[] = [];
  const logs: KnownLog[] = [];
  const held: KnownLog[] = [];
  for (const origin of [...new Set([...known.keys(), ...nodes.origins])].sort()) {
    const before = known.get(origin);
    const { largest, findings: conflicts } = await compareHeads(nodes, origin, before?.head);
    const size = largest?.head.size ?? 0;
    findings.push(...conflicts);
    if (before !== undefined && size < before.head.size) {
      const log = { ...before, missingSinceMs: before.missingSinceMs ?? options.nowMs };
      findings.push({ kind: isLost(log, nodes, options) ? 'lost' : 'missing', origin, head: log.head, size });
      logs.push(log);
    } else if (largest !== undefined && conflicts.length === 0) {
      logs.push({ head: largest.head, nodes: [...nodes.names] });
      if (before !== undefined) held.push(before);
    } else if (before !== undefined) {
      logs.push({ head: before.head, nodes: before.nodes });
    }
  }
  findings.push(...nodes.failures, ...nodesBehind(nodes, held));
  const verdict = verdicts.find((one) => findings.some(({ kind }) => verdictOf[kind] === one)) ?? 'passed';
  return { verdict, findings, nodes: nodes.names, state: { version: 1, logs } };
}

function knownLogs({ state = { version: 1, logs: [] }, accept = [] }: AuditOptions): Map<string, KnownLog> {
  const { data, error } = auditStateSchema.safeParse(state);
  if (error !== undefined) throw new AuditStateError(`Expected the state of an audit.\n${z.prettifyError(error)}`);
  const logs = data.logs.filter(({ head }) => !accept.includes(head.origin));
  // Otherwise a damaged state would be blamed on the nodes.
  const unsigned = logs.find(({ head }) => !nobleHeadVerifier.verify(signedHeadOf(head)));
  if (unsigned !== undefined) throw new AuditStateError(`The head of ${unsigned.head.origin} is not signed by it.`);
  return new Map(logs.map((log) => [log.head.origin, log]));
}

/** A node that has just started may not list all members, so those of the audit that saw the entries must have responded too. */
function isLost(
  log: KnownLog & { readonly missingSinceMs: number },
  { responding, failures }: AuditedNodes,
  { nowMs, graceMs = defaultGraceMs }: AuditOptions,
): boolean {
  const allResponded = failures.length === 0 && log.nodes.every((node) => responding.includes(node));
  return allResponded || nowMs - log.missingSinceMs >= graceMs;
}

/** Compares with the previous audit, because in a busy cluster every node always lacks some of the newest entries. */
function nodesBehind(nodes: AuditedNodes, logs: readonly KnownLog[]): Behind[] {
  return nodes.responding.flatMap((node) => {
    const lacking = logs.map(({ head }) => Math.max(0, head.size - (nodes.head(node, head.origin)?.size ?? 0)));
    const entries = lacking.reduce((sum, count) => sum + count, 0);
    return entries === 0 ? [] : [{ kind: 'behind', node, entries }];
  });
}
