/**
 * JSON for bodies, results, progress, signals and states. A value that JSON would change, such as `NaN` or a `Map`, is
 * refused.
 */

/**
 * Instances of these classes lose their content in JSON, even if they have properties, as React Native's `FormData`
 * has.
 */
const opaqueClasses = ['Error', 'Map', 'Set', 'FormData', 'Headers', 'Response', 'URLSearchParams'] as const;

/**
 * Like `JSON.stringify`, but throws `TypeError` where `JSON.stringify` writes `null` for `NaN`, or `{}` for a `Map`.
 * Properties that are `undefined` or functions are left out, and a value with `toJSON`, such as a `Date`, is replaced
 * by the result of `toJSON`.
 */
export function jsonText(value: unknown): string {
  const text = JSON.stringify(value, requireFaithful);
  if (text === undefined) throw notJson(value, '');
  return text;
}

/** `value` is what `toJSON` has made of `this[name]`. */
function requireFaithful(this: Record<string, unknown>, name: string, value: unknown): unknown {
  // JSON has `null` for an invalid date.
  if (value === null && kindOf(this[name]) === 'Date') throw notJson(this[name], name);
  if (isChanged(value, this)) throw notJson(value, name);
  return value;
}

function isChanged(value: unknown, holder: object): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return false;
  if (typeof value === 'number') return !Number.isFinite(value);
  if (typeof value === 'object') return losesContent(value);
  // An object leaves out `undefined`, functions and symbols. An array has `null` for them, and for its holes.
  return typeof value === 'bigint' || Array.isArray(holder);
}

function losesContent(value: Partial<PromiseLike<unknown>>): boolean {
  if (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype) return false;
  const kind = kindOf(value);
  return (
    ArrayBuffer.isView(value) ||
    isBlob(value) ||
    typeof value.then === 'function' ||
    Symbol.asyncIterator in value ||
    opaqueClasses.some((name) => kind === name || (globalThis[name] && value instanceof globalThis[name])) ||
    (Object.keys(value).length === 0 && (kind === 'Object' ? hasHiddenState(value) : JSON.stringify(value) === '{}'))
  );
}

/**
 * Whether the class of an object, or one of its base classes, has getters or uses private fields such as `this.#cents`.
 */
function hasHiddenState(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  // `Object.prototype`, the end of every prototype chain, has the getter `__proto__`.
  if (!(prototype && Object.getPrototypeOf(prototype))) return false;
  const members = Object.values(Object.getOwnPropertyDescriptors(prototype));
  return members.some(({ get }) => get) || /this\.#/.test(prototype.constructor) || hasHiddenState(prototype);
}

function notJson(value: unknown, name: string): TypeError {
  const kind = kindOf(value);
  const found = kind === 'Number' || kind === 'Date' ? value : kind === 'Object' ? value?.constructor?.name : kind;
  return new TypeError(`Expected a body that JSON can represent, found ${found}${name && ` in "${name}"`}.`);
}

/**
 * Whether `value` is a `Blob` or `File`, or React Native's `Blob`, which has only a part of the standard's interface.
 */
export function isBlob(value: unknown): value is Blob {
  const blob = value as Partial<Blob> | null | undefined;
  return typeof blob?.slice === 'function' && typeof blob.size === 'number' && typeof blob.type === 'string';
}

/**
 * Returns the built-in tag of a value, such as `Promise`. Unlike `instanceof`, this also works for objects of other
 * windows.
 */
export function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}
