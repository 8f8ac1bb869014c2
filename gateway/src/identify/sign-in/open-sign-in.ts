import type { SignInConfig } from '@grapevine/shared/config/gateway/sign-in-schema.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';
import type { Credentials } from '../credentials.ts';
import { type Issuer, issuersOf } from '../tokens/issuers.ts';
import { Cookies } from './cookies.ts';
import { LogoutHints } from './logout-hints.ts';
import { PendingLogins } from './pending-logins.ts';
import type { Provider } from './provider.ts';
import { Sessions } from './sessions.ts';

/** The parts of the cookie sign-in. */
export interface SignIn {
  readonly config: SignInConfig;
  /** Turns the provider's claims into a caller. */
  readonly issuer: Issuer;
  readonly provider: Provider;
  readonly logins: PendingLogins;
  readonly sessions: Sessions;
  readonly hints: LogoutHints;
  readonly logger: Logger;
  readonly keyFile: KeyFile;
}

/**
 * A new key is used for sealing only after this time, in which the key file must reach all gateways. Kubernetes takes
 * up to two minutes to distribute a secret.
 */
export const signInRotateAfterMs = 5 * 60_000;

/** Returns undefined if sign-in is off. Throws `CONFIG_INVALID` for files that cannot be used. */
export async function openSignIn(
  auth: GatewayConfig['auth'],
  credentials: Credentials,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  openKeyFile: (path: string) => Promise<KeyFile>,
): Promise<SignIn | undefined> {
  const { signIn: config, cacheEntries } = auth;
  if (config === undefined) return undefined;
  const issuer = issuersOf(auth).get(config.issuer);
  if (issuer === undefined) throw new Error(`the configuration has no issuer ${config.issuer}`);
  // The module is loaded only when sign-in is on, because it imports openid-client.
  const provider = await (await import('./provider.ts')).Provider.open(config);
  const keyFile = await openKeyFile(config.keyFile);
  const keys = keyFile.identityKeys('sign-in');
  const cookies = new Cookies(config.publicUrl);
  const logins = new PendingLogins(cookies, keys, clock);
  const sessions = new Sessions({ config, cookies, keys, credentials, cacheEntries, clock, logger });
  const hints = new LogoutHints(config.publicUrl, keys);
  return { config, issuer, provider, logins, sessions, hints, logger, keyFile };
}
