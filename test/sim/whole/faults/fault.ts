import type { CallerName } from '../callers/all-callers.ts';
import type { NodeHost } from '../machine/node-host.ts';
import type { Setting } from '../setting.ts';
import type { World } from '../world.ts';

/** One occurrence of a fault. */
export interface Occurrence {
  readonly world: World;
  readonly node: NodeHost;
  /** Whether no other fault can overlap it. */
  readonly isAlone: boolean;
  /** Tells the story what has begun, and resolves when it should end. `isReported` overrides that of its kind. */
  last(what: string, isReported?: boolean, leastMs?: number): Promise<void>;
}

export interface Fault {
  /** Whether it can occur in this cluster, and the manual promises that it does no harm there. Default: in all. */
  fits?(setting: Setting): boolean;
  /** How many times as often as others it is drawn, because it stands for many faults. Default: 1. */
  readonly weight?: number;
  /** The callers to whom that is promised. Default: all. */
  readonly onlyWith?: readonly CallerName[];
  /** A caller that takes part whenever it may, because only that one can notice some harm. */
  readonly alwaysWith?: CallerName;
  /** Whether it befalls only `World.suspect`. Such faults never overlap. */
  readonly isForSuspect?: boolean;
  /** Whether such a fault also befalls the voter of two nodes, which is never the suspect. */
  readonly isForSoleVoter?: boolean;
  /** Whether no other fault may occur at the same time. */
  readonly isAlone?: boolean;
  /** Whether `status` has to name its node if it lasts. */
  readonly isReported?: boolean;
  /** Resolves once it has ended. */
  occur(occurrence: Occurrence): Promise<void>;
}
