import { definedOnly } from '@grapevine/shared/contracts/input/defined-only.ts';
import type { GroupSettings } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { GroupRules } from '../core/records/records.ts';
import type { Vote } from './voters.ts';

type Settings = Omit<GroupSettings, 'skipBeforeMs'>;

/**
 * Returns the rules that a request changes. A rule that the request turns off is present with the value undefined; a
 * rule that it does not mention is absent.
 */
export function givenRules(settings: Settings): Partial<GroupRules> {
  const { topics, rateLimit, maxDepth, keepResults, isOrdered, orderAcrossAuthors, ...others } = settings;
  return {
    ...definedOnly(others),
    ...givenOrder(isOrdered, orderAcrossAuthors),
    ...(topics !== undefined && { topics: [...new Set(topics)].sort() }),
    ...(rateLimit !== undefined && { rateLimit: rateLimit ?? undefined }),
    ...(maxDepth !== undefined && { maxDepth: maxDepth ?? undefined }),
    ...(keepResults !== undefined && { keepsResults: keepResults || undefined }),
  };
}

/**
 * Returns the rules about order. Turning `acrossAuthors` on also turns `isOrdered` on, and turning `isOrdered` off also
 * turns `acrossAuthors` off. Throws `INVALID_ARGUMENT` if the two conflict.
 */
function givenOrder(isOrdered: boolean | undefined, acrossAuthors: boolean | undefined): Partial<GroupRules> {
  if (acrossAuthors === true) {
    if (isOrdered !== false) return { isOrdered: true, isOrderedAcrossAuthors: true };
    throw new GrapevineError(
      'INVALID_ARGUMENT',
      'orderAcrossAuthors: expected an ordered group, found ordered: false.',
    );
  }
  const ends = acrossAuthors === false || isOrdered === false;
  return { ...definedOnly({ isOrdered }), ...(ends && { isOrderedAcrossAuthors: undefined }) };
}

/** A setting that the nodes of earlier releases would not follow. */
export interface AddedSetting {
  readonly name: string;
  /** The first release that has it. */
  readonly release: string;
  readonly isKnownTo: (vote: Vote) => boolean;
}

/** Returns the added setting that is turned on, if any. */
export function addedSettingIn({ orderAcrossAuthors }: Settings): AddedSetting | undefined {
  if (orderAcrossAuthors !== true) return undefined;
  return { name: 'orderAcrossAuthors', release: '0.4.0', isKnownTo: (vote) => vote.knowsOrderAcrossAuthors === true };
}
