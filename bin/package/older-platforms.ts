/**
 * The methods of `Uint8Array` for hex and base64 that the verifier uses, where the platform lacks them: Node before 25, and browsers
 * from before 2025. They behave like the standard ones for input that the verifier passes.
 */
const hexDigits = /^([0-9a-f]{2})*$/i;

function fromHex(text: string): Uint8Array {
  if (!hexDigits.test(text)) throw new SyntaxError('Expected pairs of hexadecimal digits.');
  return Uint8Array.from({ length: text.length / 2 }, (_, i) => Number.parseInt(text.slice(2 * i, 2 * i + 2), 16));
}

function fromBase64(text: string): Uint8Array {
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
  } catch (error) {
    throw new SyntaxError('Expected base64.', { cause: error });
  }
}

function toHex(this: Uint8Array): string {
  return Array.from(this, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

function addIfMissing(target: object, name: string, value: unknown): void {
  if (!(name in target)) Object.defineProperty(target, name, { value, writable: true, configurable: true });
}

addIfMissing(Uint8Array, 'fromHex', fromHex);
addIfMissing(Uint8Array, 'fromBase64', fromBase64);
addIfMissing(Uint8Array.prototype, 'toHex', toHex);
