/**
 * An object with all members of `Source`, including the optional members. A conversion that `satisfies` it cannot
 * forget a field.
 */
export type EveryField<Source> = Record<keyof Source, unknown> & Record<string, unknown>;
