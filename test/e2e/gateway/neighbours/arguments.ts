/** Which arguments of an operation have an extreme, and the values of a call in which some have a given size. */
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Values } from '../../messaging/ways/way.ts';
import type { Field, Shape } from './operation.ts';
import { isReference, type Scene } from './scene.ts';

/**
 * The kinds of extremes. Each has cases of its own, because one would hide another: a call that waits for a token reads
 * no page, and a quota admits few large messages.
 */
export const extremes = ['highest numbers', 'longest texts', 'longest lists', 'unreached tokens'] as const;

/** Extremes whose cost lies in what is stored, and the paths of their arguments. `Scene.prepareFor` stores it. */
const storedExtremes = [
  { extreme: 'costliest bodies', paths: /(^|\.)body$/ },
  // With these arguments, a node goes through messages that it does not return.
  { extreme: 'longest walks', paths: /(^|\.)(allVersions|filter\.headers)$/ },
] as const;

export type Extreme = (typeof extremes)[number] | (typeof storedExtremes)[number]['extreme'];

export interface Argument {
  /** Such as `input.acks`. The items of a list or a map are `*`. */
  readonly path: string;
  readonly extreme: Extreme;
  /** The size at which the search for its bound begins. */
  readonly ceiling: number;
}

/**
 * By path: the value of a number, the characters of a text, the items of a list, or the origins of a token. `aliases`
 * is the number of times that a call repeats its operation.
 */
export type Sizes = ReadonlyMap<string, number>;

/** The highest `Int` of GraphQL. The other two are several times the largest body and the longest batch. */
const ceilings = { number: 2 ** 31 - 1, text: 4 * limits.messageBodyBytes, list: 8 * limits.publishBatch };
const isToken = (name: string): boolean => /consistency|^since$/i.test(name);
/** Cursors and entity tags come from the API, so a caller does not choose their length. */
const isIssued = (name: string): boolean => /^(after|before|If-None-Match)$/.test(name);
/** Arguments that calls need, even where a schema does not say so. */
const isNeeded = (name: string): boolean =>
  isReference(name) || /^(body|positions|session|progress|leaseRequest|idempotency-?key)$/i.test(name);

export function argumentsWith(extreme: Extreme | undefined, fields: readonly Field[]): Argument[] {
  const stored = storedExtremes.find((one) => one.extreme === extreme);
  return argumentsOf(fields).filter((one) => stored?.paths.test(one.path) ?? one.extreme === extreme);
}

function argumentsOf(fields: readonly Field[], prefix = ''): Argument[] {
  return fields.flatMap(({ name, shape }) => argumentsIn(name, shape, prefix + name));
}

function argumentsIn(name: string, shape: Shape, path: string): Argument[] {
  switch (shape.type) {
    case 'fixed':
      return [];
    case 'flag':
      return [{ path, extreme: 'highest numbers', ceiling: 1 }];
    case 'number':
      return [{ path, extreme: 'highest numbers', ceiling: ceilings.number }];
    case 'text':
      if (isToken(name)) return [{ path, extreme: 'unreached tokens', ceiling: limits.tokenOrigins }];
      return isReference(name) || isIssued(name) ? [] : [{ path, extreme: 'longest texts', ceiling: ceilings.text }];
    case 'object':
      return argumentsOf(shape.fields, `${path}.`);
    default:
      return [
        { path, extreme: 'longest lists', ceiling: ceilings.list },
        ...argumentsIn(name, shape.item, `${path}.*`),
      ];
  }
}

/** Makes the values of calls. Arguments without a size are as small as possible, or left out. */
export class CallValues {
  /** Makes each text differ from all others. All have the same number of digits. */
  static #serial = 100_000_000;
  readonly #scene: Scene;
  readonly #sizes: Sizes;
  readonly #tokens = new Map<number, string>();

  constructor(scene: Scene, sizes: Sizes) {
    this.#scene = scene;
    this.#sizes = sizes;
  }

  of(fields: readonly Field[]): Values {
    const aliases = this.#sizes.get('aliases');
    return { ...this.#valuesOf(fields, '', 0), ...(aliases !== undefined && { aliases }) };
  }

  /** `index` is the position in the enclosing list. */
  #valuesOf(fields: readonly Field[], prefix: string, index: number): Values {
    const given = fields.filter((field) => this.#isGiven(field, fields, prefix));
    return Object.fromEntries(given.map(({ name, shape }) => [name, this.#valueOf(name, shape, prefix + name, index)]));
  }

  #isGiven({ name, isRequired }: Field, siblings: readonly Field[], prefix: string): boolean {
    const has = (sibling: string): boolean => siblings.some((field) => field.name === sibling);
    if (this.#hasSize(prefix + name)) return true;
    // `topic` and `topics` are alternatives.
    if (this.#hasSize(`${prefix}${name}s`) || (name.endsWith('s') && has(name.slice(0, -1)))) return false;
    // A conditional publish needs a key, but shares its type with other publishes.
    if (name === 'key') return has('body');
    // Pages of the default size would use up the cost limit of a query with few aliases.
    if (name === 'first' && this.#sizes.has('aliases')) return true;
    return isRequired || isNeeded(name);
  }

  #hasSize(path: string): boolean {
    return this.#sizes.keys().some((sized) => sized === path || sized.startsWith(`${path}.`));
  }

  #valueOf(name: string, shape: Shape, path: string, index: number): unknown {
    const size = this.#sizes.get(path);
    const itemsOf = (item: Shape): unknown[] =>
      Array.from({ length: size ?? 1 }, (_, i) => this.#valueOf(name, item, `${path}.*`, i));
    switch (shape.type) {
      case 'fixed':
        return shape.value;
      case 'flag':
        return true;
      case 'number':
        return size ?? 1;
      case 'text':
        if (isToken(name) && size !== undefined) return this.#unreachedToken(size);
        if (isReference(name)) return this.#scene.reference(name, index);
        // A body is a JSON string, to which the patterns of a schema apply.
        return name === 'body'
          ? JSON.stringify(CallValues.#text(size && Math.max(0, size - 2)))
          : CallValues.#text(size);
      case 'object':
        return this.#valuesOf(shape.fields, `${path}.`, index);
      case 'list':
        return itemsOf(shape.item);
      case 'map':
        return Object.fromEntries(itemsOf(shape.item).map((item, i) => [`h${i}`, item]));
    }
  }

  /** Digits are valid as a name, as a key and as JSON. */
  static #text(length = 9): string {
    return String(CallValues.#serial++)
      .padEnd(length, '1')
      .slice(0, length);
  }

  /** Returns a token that is far ahead in the log of a node, and in logs that do not exist. */
  #unreachedToken(origins: number): string {
    return this.#tokens.getOrInsertComputed(origins, () => {
      const invented = Array.from({ length: origins - 1 }, (_, i) => String(i).padStart(32, '0'));
      return encodeToken(new Map([this.#scene.reference('origin', 0), ...invented].map((origin) => [origin, 2 ** 40])));
    });
  }
}
