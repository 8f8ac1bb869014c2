import { canonical } from './canonical.ts';
import { below, stepsIn } from './json-pointer.ts';
import { applicatorKind, isJsonObject } from './schema.ts';

/** A part of a schema as its user wrote it. */
export interface Target {
  /** JSON Pointer from the top of the schema. */
  readonly pointer: string;
  readonly schema: unknown;
}

/** The address of a schema without `$id`. Like all other addresses, it is never fetched. */
const defaultBase = 'schema://grapevine/';
/** Keywords whose value maps names to schemas, but that are not among the `applicators` of draft 2020-12. */
const containers: ReadonlySet<string> = new Set(['$defs', 'definitions', 'dependencies']);

/**
 * Finds what `$ref` names within one schema: by JSON Pointer, `$id` or anchor (JSON Schema Core, draft 2020-12, section
 * 8.2).
 */
export class References {
  /**
   * The subschemas by their address, which includes the fragment if it names an anchor. An address can have several
   * subschemas, because schema generators repeat a schema with its `$id` wherever it is used.
   */
  readonly #targets = new Map<string, Target[]>();
  /** The address that applies in each subschema. */
  readonly #bases = new Map<unknown, string>();
  readonly #rootBase: string;

  constructor(root: unknown) {
    this.#index({ pointer: '', schema: root }, defaultBase);
    this.#rootBase = this.#bases.get(root) ?? defaultBase;
  }

  /** Returns the target of the `$ref` in the subschema `from`, or the reason why there is none. */
  resolve(reference: string, from: unknown): Target | { readonly problem: string } {
    const { address, fragment } = resolved(reference, this.#bases.get(from) ?? this.#rootBase);
    if (!this.#targets.has(address)) {
      const rule =
        'other documents are never fetched; copy the definition into this schema and refer to it as #/$defs/NAME';
      return { problem: `expected a place in this schema; ${rule}` };
    }
    const isAnchor = fragment !== '' && !fragment.startsWith('/');
    const name = isAnchor ? `${address}#${fragment}` : address;
    const [first, ...others] = this.#targets.get(name) ?? [];
    if (others.some(({ schema }) => canonical(schema) !== canonical(first?.schema))) {
      return { problem: `several different schemas are called ${reference}` };
    }
    if (first !== undefined) this.#targets.set(name, [first]);
    return stepsIn(isAnchor ? '' : fragment).reduce(childOf, first) ?? { problem: `there is nothing at ${reference}` };
  }

  #index(target: Target, outerBase: string): void {
    const { pointer, schema } = target;
    if (Array.isArray(schema)) {
      for (const [i, item] of schema.entries()) this.#index({ pointer: below(pointer, i), schema: item }, outerBase);
    }
    if (!isJsonObject(schema)) return;
    const id = typeof schema['$id'] === 'string' ? schema['$id'] : '';
    // Up to draft 7, an anchor is the fragment of `$id`.
    const { address: base, fragment } = resolved(id, outerBase);
    this.#bases.set(schema, base);
    if (pointer === '' || base !== outerBase) this.#add(base, target);
    for (const anchor of new Set([fragment, schema['$anchor'], schema['$dynamicAnchor']])) {
      if (typeof anchor === 'string' && anchor !== '') this.#add(`${base}#${anchor}`, target);
    }
    for (const [keyword, value] of Object.entries(schema)) {
      const at = below(pointer, keyword);
      const kind = containers.has(keyword) ? 'named' : applicatorKind(keyword);
      if (kind === 'named' && isJsonObject(value)) {
        for (const [name, one] of Object.entries(value)) this.#index({ pointer: below(at, name), schema: one }, base);
      } else if (kind !== undefined || keyword === 'additionalItems') this.#index({ pointer: at, schema: value }, base);
    }
  }

  #add(name: string, target: Target): void {
    this.#targets.getOrInsert(name, []).push(target);
  }
}

function resolved(reference: string, base: string): { readonly address: string; readonly fragment: string } {
  const [, path = '', fragment = ''] = /^([^#]*)#?(.*)$/s.exec(reference) ?? [];
  return { address: path === '' ? base : (URL.parse(path, base)?.href ?? path), fragment };
}

function childOf(target: Target | undefined, step: string): Target | undefined {
  const { pointer = '', schema } = target ?? {};
  if (typeof schema !== 'object' || schema === null || !Object.hasOwn(schema, step)) return undefined;
  return { pointer: below(pointer, step), schema: Reflect.get(schema, step) };
}
