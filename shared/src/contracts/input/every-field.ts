/**
 * An object with all members of `Source`, also the optional ones. A conversion that `satisfies` it cannot forget a
 * field.
 */
export type EveryField<Source> = Record<keyof Source, unknown> & Record<string, unknown>;
