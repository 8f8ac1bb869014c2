/** Only messages that have all of these values. At most 1,024 bytes as JSON. */
export interface MessageFilter {
  readonly key?: string | undefined;
  readonly author?: string | undefined;
  /** Other headers of a message do not matter. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
}
