import { definedOnly } from '@grapevine/shared/contracts/input/defined-only.ts';
import { type AddedSetting, addedSettings } from '@grapevine/shared/contracts/queues/group-settings.ts';
import type { GroupSettings } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { GroupRules } from '../../core/records/records.ts';

type Settings = Omit<GroupSettings, 'skipBeforeMs'>;

/**
 * Returns the rules that a request changes. A rule that the request turns off is present with the value undefined; a
 * rule that it does not mention is absent.
 */
export function givenRules(settings: Settings): Partial<GroupRules> {
  const { topics, keepResults, isOrdered, orderAcrossAuthors, ...others } = settings;
  return {
    ...withoutNull(definedOnly(others)),
    ...givenOrder(isOrdered, orderAcrossAuthors),
    ...(topics !== undefined && { topics: [...new Set(topics)].sort() }),
    ...(keepResults !== undefined && { keepsResults: keepResults || undefined }),
  };
}

type WithoutNull<Members> = {
  [Name in keyof Members]: null extends Members[Name] ? NonNullable<Members[Name]> | undefined : Members[Name];
};

function withoutNull<Members extends object>(members: Members): WithoutNull<Members> {
  const replaced = Object.entries(members).map(([name, value]) => [name, value ?? undefined]);
  return Object.fromEntries(replaced) as WithoutNull<Members>;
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

/** Returns the `addedSettings` that a request turns on. */
export function addedSettingsIn(settings: Settings): AddedSetting[] {
  const names = Object.keys(addedSettings) as AddedSetting[];
  return names.filter((name) => (settings[name] ?? false) !== false);
}
