export interface User {
  /** The principal: the `author` of the user's messages. */
  readonly id: string;
  /** Claims of the provider, as far as the gateway keeps them. */
  readonly claims: {
    readonly name?: string;
    readonly email?: string;
    readonly picture?: string;
    readonly [name: string]: unknown;
  };
  readonly scopes: readonly string[];
  /** When the session ends, in ISO 8601. */
  readonly expiresAt: string;
  /** Stands for `id` in the header `Grapevine-Session`. It is no secret. */
  readonly tag: string;
}

/** Stores who is signed in at the gateway `url`, for pages that are opened offline. */
export function remember(url: string, user: User | undefined): void {
  withStorage((storage) =>
    user === undefined ? storage.removeItem(keyOf(url)) : storage.setItem(keyOf(url), JSON.stringify(user)),
  );
}

/** Returns the stored user, unless the session has expired. */
export function recall(url: string): User | undefined {
  const user = withStorage((storage) => JSON.parse(storage.getItem(keyOf(url)) ?? 'null') as User | null);
  return user && Date.parse(user.expiresAt) > Date.now() ? user : undefined;
}

function keyOf(url: string): string {
  return `grapevine-user ${url}`;
}

/**
 * Calls `use` with `localStorage`. Returns undefined outside a page, and if the storage throws because it is full or
 * blocked.
 */
function withStorage<Result>(use: (storage: Storage) => Result): Result | undefined {
  try {
    return globalThis.document === undefined ? undefined : use(localStorage);
  } catch {
    return undefined;
  }
}
