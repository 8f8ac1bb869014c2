/** The property `audit` of the client library. Its responses are not trusted. */
export interface AuditSource {
  nodes(): Promise<unknown>;
  /**
   * Without this method, nodes cannot sign, and `allowUnsigned` is the default.
   *
   * @example
   * const statement = await source.statement?.('node-1', randomBytes(16).toString('hex'));
   */
  statement?(node: string, nonce: string): Promise<unknown>;
  heads(node: string, after?: string): Promise<unknown>;
  proof(node: string, origin: string, from: number, to: number): Promise<unknown>;
}

/** The randomness and time that an audit needs. */
export interface AuditPorts {
  /** Returns 32 hexadecimal digits that nobody can predict. */
  nonce(): string;
  pause(ms: number): Promise<void>;
}
