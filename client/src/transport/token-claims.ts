/** What a token says about its holder. The client cannot check this, and need not: the gateway does. */
export interface TokenClaims {
  readonly issuer?: unknown;
  readonly subject?: string | undefined;
  /** Equal for two tokens that differ only in their times and ids, so that they permit the same. */
  readonly grant: string;
}

/** Reads a JWT. Of any other token, such as an API key, nothing is known: its `grant` is the token itself. */
export function claimsOf(token: string): TokenClaims {
  try {
    const bytes = atob((token.split('.')[1] ?? '').replaceAll('-', '+').replaceAll('_', '/'));
    // Decodes UTF-8 without `TextDecoder`, which React Native does not have.
    const json = decodeURIComponent(escape(bytes));
    const { iat: _iat, exp: _exp, nbf: _nbf, jti: _jti, ...lasting } = JSON.parse(json);
    return { issuer: lasting.iss, subject: lasting.sub, grant: JSON.stringify(lasting) };
  } catch {
    return { grant: token };
  }
}
