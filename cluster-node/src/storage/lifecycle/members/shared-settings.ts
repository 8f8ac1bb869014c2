import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { noteSharedRules, sharedRules } from '../../erasure-notes/shared-rules.ts';
import type { LogStore } from '../../store/log-store.ts';
import { endOtherRules } from '../retention/progress.ts';
import type { RetentionRules } from '../retention/rules.ts';
import type { PeerStatus } from './roll-call.ts';
import { retentionOf, sharedRulesAmong } from './settings.ts';

export interface SharedSettingsParts {
  readonly rules: RetentionRules;
  /** Undefined if this node does not prune. */
  readonly pruneAfterSeconds: number | undefined;
  readonly voters: readonly string[];
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
}

/** Follows whether most members have the settings of this node. */
export class SharedSettings {
  /** This node's `PruningState.rules`. */
  readonly rulesDigest: string;
  readonly #parts: SharedSettingsParts;
  /** The digest of this node's retention rules, in hex. */
  readonly #retention: string;
  /** The digest of the retention rules that most members have, in hex. Undefined until a majority was found. */
  #shared: string | undefined;
  #hasSeenOtherRules = false;

  constructor(parts: SharedSettingsParts) {
    this.#parts = parts;
    this.#retention = toHex(parts.rules.digest());
    this.#shared = sharedRules(parts.store.flushed);
    this.rulesDigest = `${this.#retention}/${parts.pruneAfterSeconds ?? 'never'}`;
  }

  get hasFoundMajority(): boolean {
    return this.#shared !== undefined;
  }

  /**
   * Whether this node has the retention rules of the majority. Until it has found a majority, it assumes so unless a
   * member has shown other rules.
   */
  get hasSharedRules(): boolean {
    return this.#shared === undefined ? !this.#hasSeenOtherRules : this.#shared === this.#retention;
  }

  /** Notes a roll call. `hasJoined`: whether this node had joined when it began. */
  note(statuses: readonly PeerStatus[], hasJoined: boolean): void {
    // Before it has joined, a node may not know that it has peers.
    if (hasJoined || statuses.length > 0) this.#shared = sharedRulesAmong(this.#retention, statuses, this.#shared);
    this.#hasSeenOtherRules ||= retentionOf(statuses).some((digest) => digest !== this.#retention);
  }

  async save(agreedMs: number): Promise<void> {
    const { store, rules } = this.#parts;
    const shared = this.#shared;
    if (shared === undefined || shared === sharedRules(store.flushed)) return;
    await store.maintain((batch) => {
      // This has to come first, because it compares the node's earlier rules with the shared rules that are replaced.
      endOtherRules(batch, rules.digest(), agreedMs);
      noteSharedRules(batch, fromHex(shared));
    });
  }
}
