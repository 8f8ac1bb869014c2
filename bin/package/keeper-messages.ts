/** What `startGrapevine` and its keeper, `keeper-main.ts`, send each other. Each request gets one response. */

export interface StartRequest {
  readonly nodes: number;
  readonly config: object;
}

export interface TokenOptions {
  /** The principal, which becomes the author of what it publishes. Default: `test`. */
  readonly subject?: string | undefined;
  /** Separated by spaces, such as `messages:read messages:post`. Default: all of Grapevine's, as for an operator. */
  readonly scope?: string | undefined;
  /** Default: an hour. */
  readonly ttlSeconds?: number | undefined;
  /** Further claims, such as `email`. */
  readonly claims?: Readonly<Record<string, string>> | undefined;
}

export type KeeperRequest = { readonly start: StartRequest } | { readonly token: TokenOptions };

export interface Started {
  readonly url: string;
  readonly consoleUrl: string;
  readonly dataDir: string;
}

export type KeeperResponse = { readonly id: number; readonly value?: Started | string; readonly error?: string };
