/** A node as the server shows it. */
export interface ShownNode {
  readonly name: string;
  readonly origin: string;
  readonly reachable: boolean;
}

/** A node that is still missing entries which another node had `lagMs` ago. Its real lag can be longer. */
export interface Lag {
  readonly node: string;
  readonly lagMs: number;
}

/** Every member holds all entries that any member had at `upToMs`, and all their heads belong to one history. */
export interface Proven {
  readonly kind: 'proven';
  readonly upToMs: number;
  /** Whether all members have signed the same root, as they do while no messages arrive. */
  readonly isExact: boolean;
}

/** `invalid`: a response was changed or replayed. `forked`: nodes have signed heads that do not fit one history. */
export interface Disproven {
  readonly kind: 'invalid' | 'forked';
  readonly reason: string;
}

/** What the statements of the nodes show. Reasons contain text of the server, unescaped. */
export type Finding =
  | Proven
  | Disproven
  | { readonly kind: 'behind'; readonly lags: readonly Lag[] }
  /** Nodes list these members, but the server does not show them. */
  | { readonly kind: 'incomplete'; readonly missing: readonly string[] }
  /** There is no proof, as can happen in a healthy cluster. `isInStep`: the sizes of the logs show no lag. */
  | { readonly kind: 'unproven'; readonly reason: string; readonly isInStep: boolean }
  /** Another round is needed. */
  | { readonly kind: 'checking' };

/** A node lags if it is missing entries of this age. Pushes take milliseconds, and pulls a few gossip rounds. */
export const maxLagMs = 5_000;
/** A proof about an earlier moment says too little about the present. The excess over `maxLagMs` is for slow rounds. */
export const maxProofAgeMs = 8_000;

/** Returns a finding as it stands at `nowMs`: a proof expires, for example while its tab is in the background. */
export function findingAt(finding: Finding, nowMs: number): Finding {
  return finding.kind === 'proven' && nowMs - finding.upToMs > maxProofAgeMs ? { kind: 'checking' } : finding;
}

/** Equal for the same members with the same keys. */
export function membersKey(nodes: readonly ShownNode[]): string {
  return JSON.stringify(nodes.map(({ name, origin }) => [name, origin]));
}

/**
 * Returns what a finding about the nodes in `checked` means for the nodes in `shown`. The finding says nothing about a
 * node that has joined since.
 */
export function findingFor(finding: Finding, checked: readonly ShownNode[], shown: readonly ShownNode[]): Finding {
  const isDisproven = finding.kind === 'invalid' || finding.kind === 'forked';
  return isDisproven || membersKey(checked) === membersKey(shown) ? finding : { kind: 'checking' };
}

/** Whether the nodes are missing at most each other's newest entries, as they always do while messages arrive. */
export function isInStep(finding: Finding): boolean {
  return finding.kind === 'proven' || (finding.kind === 'unproven' && finding.isInStep);
}
