/** Proves that every log of a cluster has only grown since earlier audits, and that all nodes show the same history. */
import { nobleHeadVerifier } from '../../log/head.ts';
import { signedHeadOf } from '../signed-head.ts';
import type { AuditPorts, AuditSource } from './audit-source.ts';
import { AuditStateError, decodeKeys, decodeState } from './audit-state.ts';
import { AuditedNodes } from './audited-nodes.ts';
import { compareHeads } from './compare-heads.ts';
import { compareKeys } from './compare-keys.ts';
import { awaitSizes, nodesBehind } from './lagging-nodes.ts';
import {
  type AuditReport,
  type AuditState,
  type Finding,
  type KnownLog,
  type PinnedKey,
  verdictOf,
  verdicts,
} from './report.ts';

export interface AuditOptions {
  /** The `state` of the previous report; absent in the first audit. */
  readonly state?: unknown;
  /** Milliseconds since 1970. */
  readonly nowMs: number;
  /** Milliseconds after which missing entries are treated as lost although a node is down. Default: a day. */
  readonly graceMs?: number | undefined;
  /** Logs whose remembered heads are dropped, after a fork, a loss or the verdict `pruned` has been dealt with. */
  readonly accept?: readonly string[] | undefined;
  /**
   * The keys of all nodes. These keys replace the keys in the state. Without either, the audit pins the keys that it
   * finds.
   */
  readonly keys?: readonly PinnedKey[] | undefined;
  /** Origins of the findings `new-key` and `missing-key` that the operator has confirmed. */
  readonly acceptKeys?: readonly string[] | undefined;
  /** Whether the audit can pass with nodes that have never signed a statement. */
  readonly allowUnsigned?: boolean | undefined;
}

/** Long enough to repair a machine. Without a limit, a node that stays down could hide a loss for ever. */
const defaultGraceMs = 86_400_000;

/** The computation of `auditLogs`. */
export async function runAudit(source: AuditSource, options: AuditOptions, ports: AuditPorts): Promise<AuditReport> {
  const { state = { version: 1, logs: [] }, allowUnsigned = source.statement === undefined } = options;
  const before = decodeState(state);
  const known = knownLogs(before, options);
  const pinned = pinnedKeys(before, options);
  const nodes = await AuditedNodes.read(source, ports, pinned);
  const { keys, trusted, removed, findings: ofKeys } = compareKeys(nodes.statements, pinned, options.acceptKeys ?? []);
  for (const node of removed) nodes.remove(node);
  const atStart = nodes.sizesAt(trusted);
  await awaitSizes(nodes, trusted, atStart, ports);
  const members = keys.length === 0 ? nodes.names : keys.map(({ name }) => name);
  const { logs, held, findings: ofLogs } = await compareLogs(nodes, known, members, options);
  const { unsigned } = nodes;
  const required = new Map([...held].map(([origin, size]) => [origin, Math.max(size, atStart.get(origin) ?? 0)]));
  const findings: Finding[] = [
    ...ofLogs,
    ...ofKeys,
    ...nodes.failures,
    ...(allowUnsigned ? [] : unsigned.map((node) => ({ kind: 'unsigned' as const, node }))),
    ...nodesBehind(nodes, trusted, required),
    ...nodesBehind(nodes, unsigned, held),
  ];
  const verdict = verdicts.find((one) => findings.some(({ kind }) => verdictOf[kind] === one)) ?? 'passed';

  // Nodes that are missing remembered logs may belong to another cluster, so their keys are not pinned on first use.
  const mayBeOtherCluster = pinned.length === 0 && ofLogs.some(({ kind }) => kind === 'lost' || kind === 'missing');
  const hasKeys = keys.length > 0 && !mayBeOtherCluster;
  // Any key can sign a log. If a stranger's log were remembered, later audits would report it as lost.
  const verified = nodes.sizesAt(hasKeys ? trusted : unsigned.filter(() => allowUnsigned));
  const kept = logs.filter(({ head }) => known.has(head.origin) || verified.has(head.origin));
  return {
    verdict,
    findings,
    nodes: nodes.names,
    unsigned,
    state: { version: 1, logs: kept, ...(hasKeys && { keys }) },
  };
}

/** `held` has the remembered size of each log without findings, and 0 for a new log. */
async function compareLogs(
  nodes: AuditedNodes,
  known: ReadonlyMap<string, KnownLog>,
  members: readonly string[],
  options: AuditOptions,
): Promise<{ logs: KnownLog[]; held: Map<string, number>; findings: Finding[] }> {
  const findings: Finding[] = [];
  const logs: KnownLog[] = [];
  const held = new Map<string, number>();
  for (const origin of [...new Set([...known.keys(), ...nodes.sizesAt(nodes.names).keys()])].sort()) {
    const before = known.get(origin);
    const { largest, findings: conflicts } = await compareHeads(nodes, origin, before?.head);
    const size = largest?.head.size ?? 0;
    findings.push(...conflicts);
    if (before !== undefined && size < before.head.size) {
      const log = { ...before, missingSinceMs: before.missingSinceMs ?? options.nowMs };
      findings.push({ kind: isLost(log, nodes, options) ? 'lost' : 'missing', origin, head: log.head, size });
      logs.push(log);
    } else if (largest !== undefined && conflicts.length === 0) {
      // The newest entries may exist only at a node whose key is not pinned yet.
      const isAtMember = largest.nodes.some((node) => members.includes(node));
      logs.push({ head: largest.head, nodes: isAtMember ? members : [...members, ...largest.nodes] });
      held.set(origin, before?.head.size ?? 0);
    } else if (before !== undefined) {
      logs.push({ head: before.head, nodes: before.nodes });
    }
  }
  return { logs, held, findings };
}

/** A node that has signed must keep signing, even if the given keys were exported before that. */
function pinnedKeys({ keys: remembered = [] }: AuditState, { keys }: AuditOptions): readonly PinnedKey[] {
  if (keys === undefined) return remembered;
  const signers = new Set(remembered.filter(({ unsigned }) => unsigned !== true).map(({ origin }) => origin));
  return decodeKeys(keys).map((key) => (signers.has(key.origin) ? { name: key.name, origin: key.origin } : key));
}

function knownLogs(state: AuditState, { accept = [] }: AuditOptions): Map<string, KnownLog> {
  const logs = state.logs.filter(({ head }) => !accept.includes(head.origin));
  // Otherwise a corrupted state would be blamed on the nodes.
  const unsigned = logs.find(({ head }) => !nobleHeadVerifier.verify(signedHeadOf(head)));
  if (unsigned !== undefined) throw new AuditStateError(`The head of ${unsigned.head.origin} is not signed by it.`);
  return new Map(logs.map((log) => [log.head.origin, log]));
}

/**
 * A node that has just started may not list all members, so the nodes of the audit that saw the entries must have
 * responded too.
 */
function isLost(
  log: KnownLog & { readonly missingSinceMs: number },
  { responding, failures }: AuditedNodes,
  { nowMs, graceMs = defaultGraceMs }: AuditOptions,
): boolean {
  const allResponded = failures.length === 0 && log.nodes.every((node) => responding.includes(node));
  return allResponded || nowMs - log.missingSinceMs >= graceMs;
}
