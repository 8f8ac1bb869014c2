import { canonical } from './canonical.ts';
import { namesIn } from './check.ts';
import type { Effort } from './effort.ts';
import { applicatorKind, type Schema, type SchemaDocument } from './schema.ts';

/** Whether two schemas of different documents have the same keywords. Definitions are compared by their content. */
export function areEqualSchemas(
  a: Schema,
  documentA: SchemaDocument,
  b: Schema,
  documentB: SchemaDocument,
  effort: Effort,
): boolean {
  /** Pairs of definitions that are being compared, because definitions can refer to themselves. */
  const assumed = new Set<string>();
  const areEqual = (one: unknown, other: unknown, kind: 'one' | 'list' | 'named' | undefined): boolean => {
    if (kind === undefined) return canonical(one, effort) === canonical(other, effort);
    if (kind === 'one') return areSame(one as Schema, other as Schema);
    // The keys of a list are its indexes.
    const left = one as Readonly<Record<string, Schema>>;
    const right = other as Readonly<Record<string, Schema>>;
    const names = namesIn(left, effort);
    return (
      names.length === namesIn(right, effort).length &&
      names.every((name) => Object.hasOwn(right, name) && areSame(left[name] ?? true, right[name] ?? true))
    );
  };
  const areSame = (one: Schema, other: Schema): boolean => {
    effort.spend(8);
    if (typeof one === 'boolean' || typeof other === 'boolean') return one === other;
    const keywords = Object.keys(one) as (keyof typeof one)[];
    return (
      keywords.length === Object.keys(other).length &&
      keywords.every((keyword) => {
        if (!Object.hasOwn(other, keyword)) return false;
        if (keyword !== '$ref') return areEqual(one[keyword], other[keyword], applicatorKind(keyword));
        const pair = `${one.$ref} ${other.$ref}`;
        if (assumed.has(pair)) return true;
        assumed.add(pair);
        return areSame(documentA.definitions[one.$ref ?? 0] ?? true, documentB.definitions[other.$ref ?? 0] ?? true);
      })
    );
  };
  return areSame(a, b);
}
