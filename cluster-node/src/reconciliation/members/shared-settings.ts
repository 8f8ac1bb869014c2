import { named } from '@grapevine/shared/contracts/cluster/agreement-words.ts';
import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { isMajority } from '../../replication/core/members/majority.ts';
import type { Replica } from '../../replication/core/replica.ts';
import { endOtherRules } from '../../retention/progress.ts';
import { RetentionRules } from '../../retention/rules.ts';
import { confirmedSettings, noteConfirmedSettings } from '../../store/erasure-notes/confirmed-settings.ts';
import { noteSharedRules, sharedRules } from '../../store/erasure-notes/shared-rules.ts';
import type { LogStore } from '../../store/log-store.ts';
import { digestOf, digestsOf, type ErasingSettings, type SettingDigests } from './erasing-settings.ts';
import { retentionOf, sharedRulesAmong } from './settings.ts';
import type { PeerStatus } from './status-poll.ts';

export interface SharedSettingsParts {
  readonly settings: ErasingSettings;
  /** In insecure mode, no member can be asked. Members that gossip reaches are assumed to have the same settings. */
  readonly isInsecure: boolean;
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly replica: Pick<Replica, 'membership' | 'hasJoined'>;
}

/** Tracks whether most members have the settings of this node. Only then does this node erase anything by rule. */
export class SharedSettings {
  readonly own: ErasingSettings;
  readonly rules: RetentionRules;
  /** This node's `PruningState.settings`. */
  readonly digests: SettingDigests;
  /** This node's `PruningState.rules`. */
  readonly rulesDigest: string;
  readonly #parts: SharedSettingsParts;
  readonly #isAlone: () => boolean;
  /** The digest of all of `own`, in hex. */
  readonly #digest: string;
  /**
   * See `confirmedSettings`. A confirmation takes effect before it is stored, because on a full disk nothing can be
   * stored until erasing has freed space.
   */
  #confirmed: string | undefined;
  /** The digest of this node's retention rules, in hex. */
  readonly #retention: string;
  /** The digest of the retention rules that most members have, in hex. Undefined until a majority was found. */
  #shared: string | undefined;
  #hasSeenOtherRules = false;
  /** From the last status poll. Empty until the members have had a chance to respond. */
  #statuses: readonly PeerStatus[] = [];

  constructor(parts: SharedSettingsParts, isAlone: () => boolean) {
    const { settings, store } = parts;
    this.#parts = parts;
    this.#isAlone = isAlone;
    this.own = settings;
    this.rules = new RetentionRules(settings.retention);
    this.digests = digestsOf(settings);
    this.#digest = digestOf(this.digests);
    this.#confirmed = confirmedSettings(store.flushed);
    this.#retention = toHex(this.rules.digest());
    this.#shared = sharedRules(store.flushed);
    this.rulesDigest = `${this.#retention}/${settings.pruneAfterSeconds ?? 'never'}`;
  }

  get hasFoundMajority(): boolean {
    return this.#shared !== undefined;
  }

  /**
   * Whether this node has the retention rules of the majority. Until it has found a majority, this node assumes that it
   * has those rules, unless a member has shown other rules.
   */
  get hasSharedRules(): boolean {
    return this.#shared === undefined ? !this.#hasSeenOtherRules : this.#shared === this.#retention;
  }

  /**
   * Whether this node may erase by rule now. After a start, the node first polls the members, whose settings may have
   * changed meanwhile.
   */
  get mayErase(): boolean {
    // Before it has joined, a node may not know that it has peers.
    if (this.#isAlone()) return this.#parts.replica.hasJoined;
    return this.#statuses.length > 0 && this.#areShared;
  }

  /**
   * Whether all members respond, and this node's settings are still the shared settings. In a tie, as between two
   * nodes, this is true on the side whose settings have not changed.
   */
  get prevail(): boolean {
    return this.mayErase && this.#statuses.every(({ otherSettings }) => otherSettings !== undefined);
  }

  /** A sentence that says why this node erases nothing by rule. Undefined if it erases, or has yet to ask. */
  get pause(): string | undefined {
    if (this.#areShared || this.#statuses.length === 0 || this.#isAlone()) return undefined;
    const differing = this.#statuses.filter(differs);
    const settings = new Set(differing.flatMap(({ otherSettings = [] }) => otherSettings));
    const cause =
      differing.length > 0
        ? `it differs from ${named(differing.map(({ name }) => name))} in ${named(settings)}`
        : 'too few members respond to confirm its settings';
    return `This node erases nothing by rule, because ${cause}.`;
  }

  /** Records a status poll. `hasJoined`: whether this node had joined when the poll began. */
  note(statuses: readonly PeerStatus[], hasJoined: boolean): void {
    // Before it has joined, a node may not know that it has peers.
    if (hasJoined || statuses.length > 0) this.#shared = sharedRulesAmong(this.#retention, statuses, this.#shared);
    this.#hasSeenOtherRules ||= retentionOf(statuses).some((digest) => digest !== this.#retention);

    const { isInsecure, replica } = this.#parts;
    const members = statuses.length + 1;
    const agreeing = isInsecure ? replica.membership.reachable() : statuses.filter(agrees);
    // A node without peers does not confirm its own settings. Otherwise that confirmation would still count when the
    // node meets other members.
    const isConfirmed = agreeing.length > 0 && isMajority(agreeing.length + 1, members);
    const isOutvoted = isMajority(statuses.filter(differs).length, members);
    if (isConfirmed) this.#confirmed = this.#digest;
    if (isOutvoted && this.#confirmed === this.#digest) this.#confirmed = undefined;
    if (hasJoined || isConfirmed || statuses.some(differs)) this.#statuses = statuses;
  }

  async save(agreedMs: number): Promise<void> {
    const { store } = this.#parts;
    const confirmed = this.#confirmed;
    const shared = this.#shared;
    if (confirmed === confirmedSettings(store.flushed) && shared === sharedRules(store.flushed)) return;
    await store.maintain((batch) => {
      noteConfirmedSettings(batch, confirmed);
      if (shared === undefined) return;
      // This has to come first, because it compares the node's earlier rules with the shared rules that are replaced.
      endOtherRules(batch, this.rules.digest(), agreedMs);
      noteSharedRules(batch, fromHex(shared));
    });
  }

  /**
   * Whether a majority has confirmed this node's settings, and its retention rules are still the majority's rules. The
   * second check is needed because the majority's rules can have changed since the confirmation, while this node ran
   * with other settings or with release 0.6.0.
   */
  get #areShared(): boolean {
    return this.#confirmed === this.#digest && (this.hasSharedRules || this.#parts.isInsecure);
  }
}

function agrees({ otherSettings }: PeerStatus): boolean {
  return otherSettings?.length === 0;
}

export function differs({ otherSettings = [] }: PeerStatus): boolean {
  return otherSettings.length > 0;
}
