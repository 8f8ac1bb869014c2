import { nameHash } from '@grapevine/shared/contracts/queues/name-hash.ts';

/**
 * Groups are divided into this many slots, and nodes own slots. Claims and votes therefore cost the same for 10,000
 * groups as for ten. More slots would spread the load more evenly over many nodes, but make requests for votes longer.
 */
export const slots = 64;

/** A group's slot never changes: nodes that disagreed about the slot would both deliver the group's messages. */
export function slotOf(group: string): number {
  return nameHash(group) % slots;
}

/**
 * Returns the slots that `name` should own while these nodes are available. When a node leaves, only its slots move.
 */
export function preferredSlots(name: string, available: readonly string[]): number[] {
  if (!available.includes(name)) return [];
  return Array.from({ length: slots }, (_, slot) => slot).filter((slot) => preferredOwner(slot, available) === name);
}

/** Returns the node with the highest hash for the slot (rendezvous hashing: Thaler and Ravishankar, 1998). */
export function preferredOwner(slot: number, available: readonly string[]): string | undefined {
  let highest = -1;
  let owner: string | undefined;
  for (const name of available) {
    const hash = nameHash(`${slot}:${name}`);
    if (hash < highest || (hash === highest && name < (owner ?? ''))) continue;
    [highest, owner] = [hash, name];
  }
  return owner;
}

/** Returns the bit that stands for a slot in a set of slots. */
export function bitOf(slot: number): bigint {
  return 1n << BigInt(slot);
}
