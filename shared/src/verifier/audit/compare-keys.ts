/** Decides which of the keys that have signed statements belong to the cluster. */
import type { Statement } from '../../contracts/cluster/audit.ts';
import { flawOfMembers } from '../statement.ts';
import type { ChangedKey, Disputed, PinnedKey } from './report.ts';

export interface KeyComparison {
  /** What the next audit pins. */
  readonly keys: readonly PinnedKey[];
  /** The nodes that have signed with one of these keys. */
  readonly trusted: readonly string[];
  readonly findings: readonly (ChangedKey | Disputed)[];
  /** The nodes whose pins were removed on request. */
  readonly removed: readonly string[];
}

/** The signatures of `statements` must be verified. `accepted` are origins that may be added or removed. */
export function compareKeys(
  statements: readonly Statement[],
  pinned: readonly PinnedKey[],
  accepted: readonly string[],
): KeyComparison {
  const isFirstUse = pinned.length === 0;
  const start = isFirstUse
    ? statements.flatMap(({ members }) => members.map((one) => ({ ...one, unsigned: true })))
    : pinned;
  const keys = new Map<string, PinnedKey>(start.map((key) => [key.name, key]));
  const findings: (ChangedKey | Disputed)[] = [];
  const trusted: Statement[] = [];
  for (const statement of statements) {
    const { node, origin } = statement;
    if (isFirstUse || keys.get(node)?.origin === origin || accepted.includes(origin)) {
      keys.set(node, { name: node, origin });
      trusted.push(statement);
    } else findings.push({ kind: 'new-key', node, origin });
  }
  const reason = flawOfMembers(trusted);
  if (reason !== undefined) {
    findings.push({ kind: 'disputed', reason });
    if (isFirstUse) return { keys: [], trusted: [], findings, removed: [] };
  }
  const removed: string[] = [];
  for (const { name, origin } of unlisted(pinned, trusted)) {
    if (accepted.includes(origin)) removed.push(name);
    else findings.push({ kind: 'missing-key', node: name, origin });
  }
  const kept = [...keys.values()].filter(({ name }) => !removed.includes(name));
  return {
    keys: kept.sort((a, b) => (a.name < b.name ? -1 : 1)),
    trusted: trusted.map(({ node }) => node),
    findings,
    removed,
  };
}

/**
 * Returns the pinned keys of the nodes that no trusted statement lists. Only trusted nodes can say that a member is
 * gone, so this function returns no keys if there are no such statements.
 */
function unlisted(pinned: readonly PinnedKey[], trusted: readonly Statement[]): readonly PinnedKey[] {
  const listed = new Set(trusted.flatMap(({ node, members }) => [node, ...members.map(({ name }) => name)]));
  return trusted.length === 0 ? [] : pinned.filter(({ name }) => !listed.has(name));
}
