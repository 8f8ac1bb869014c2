/**
 * Loads lmdb in a process that may not generate code. Its library ordered-binary calls `eval` when it is loaded, to
 * build a reader for keys that are texts. All our keys are bytes, so it gets a function that nothing calls.
 */

function readTextKey(): never {
  throw new TypeError("Open the database with keyEncoding: 'binary'.");
}

const original: unknown = Reflect.get(globalThis, 'eval');
Reflect.set(globalThis, 'eval', () => readTextKey);
export const { open } = await import('lmdb').finally(() => Reflect.set(globalThis, 'eval', original));
