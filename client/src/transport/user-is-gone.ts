/** The errors with which all calls of a client fail until it has a valid token or session again. */
export const userIsGone: readonly unknown[] = ['UNAUTHENTICATED', 'SIGNED_OUT', 'REVOKED'];
