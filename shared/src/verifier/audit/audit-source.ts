/** The property `audit` of the client library. Its responses are not trusted. */
export interface AuditSource {
  nodes(): Promise<unknown>;
  heads(node: string, after?: string): Promise<unknown>;
  proof(node: string, origin: string, from: number, to: number): Promise<unknown>;
}
