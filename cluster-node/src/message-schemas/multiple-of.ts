import type { Effort } from './effort.ts';

/**
 * Whether the quotient is whole if both are read as the decimal numbers that JSON writes. In binary, 19.99 is no
 * multiple of 0.01.
 */
export function isMultipleOf(value: number, divisor: number, effort: Effort): boolean {
  if (Number.isSafeInteger(value) && Number.isSafeInteger(divisor)) return value % divisor === 0;
  if (!Number.isFinite(value)) return false;
  const a = decimalOf(value);
  const b = decimalOf(divisor);
  const shift = a.exponent - b.exponent;
  effort.spend(24 + Math.abs(shift) / 4);
  const scale = 10n ** BigInt(Math.abs(shift));
  return (shift >= 0 ? (a.digits * scale) % b.digits : a.digits % (b.digits * scale)) === 0n;
}

/** The number is `digits` · 10^`exponent`, with the fewest digits that identify it. */
function decimalOf(number: number): { readonly digits: bigint; readonly exponent: number } {
  const [mantissa = '', exponent] = number.toExponential().split('e');
  const [whole = '', fraction = ''] = mantissa.split('.');
  return { digits: BigInt(whole + fraction), exponent: Number(exponent) - fraction.length };
}
