/**
 * Bytes or text are not a canonical encoding. All decoders of this project throw only this error for invalid input, so
 * callers can tell it from a defect of their own. The message says what was found and what was expected.
 */
export class DecodeError extends Error {
  override readonly name = 'DecodeError';
}
