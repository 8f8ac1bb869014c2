/** The `error` of a message that could not be decrypted. */
export class DecryptionFailed extends Error {
  override readonly name = 'DecryptionFailed';
  /** `wrong-key` also stands for a text that was changed, or copied from another topic. */
  readonly reason: 'missing-key' | 'wrong-key' | 'not-sealed';

  constructor(reason: DecryptionFailed['reason'], message: string, options?: { readonly cause: unknown }) {
    super(message, options);
    this.reason = reason;
  }
}
