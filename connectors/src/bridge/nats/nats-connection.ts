import type { OutgoingConfig } from '@grapevine/shared/config/schema.ts';
import { definedOnly } from '@grapevine/shared/contracts/input/defined-only.ts';
import { latestText } from '@grapevine/shared/files/latest-text.ts';
import {
  type ConnectionOptions,
  connect,
  credsAuthenticator,
  type NatsConnection,
  usernamePasswordAuthenticator,
} from '@nats-io/transport-node';

export type NatsServerConfig = Pick<
  NonNullable<OutgoingConfig['nats']>,
  'servers' | 'credentialsFile' | 'user' | 'password' | 'passwordFile' | 'token' | 'tls'
>;

/** Longest time to connect to one server, in milliseconds. */
const connectMs = 5_000;
/** A connection without a response to two pings is lost. */
const pingMs = 10_000;

/** Per configuration, the other servers of the NATS cluster that the last connection has discovered. */
const discovered = new WeakMap<NatsServerConfig, readonly string[]>();

/**
 * Connects to a NATS cluster. Throws if none of its servers accepts the connection. A connection that is lost later is
 * closed for good: what was on its way is lost too, and the stream may have been replaced, so the caller has to begin
 * again.
 */
export async function connectToNats(config: NatsServerConfig, timeoutMs = connectMs): Promise<NatsConnection> {
  const { servers, tls, ...credentials } = config;
  // The library ignores the scheme. Without its option `tls`, the library would sign in at a server that offers no TLS.
  const requiresTls = tls !== undefined || servers.some((url) => /^tls:/i.test(url));
  const connection = await connect({
    servers: [...servers, ...(discovered.get(config) ?? [])],
    name: 'grapevine bridge',
    timeout: Math.min(timeoutMs, connectMs),
    reconnect: false,
    pingInterval: pingMs,
    // The library would otherwise collect a stack trace per message, which takes a fifth of the time.
    noAsyncTraces: true,
    ...(requiresTls ? { tls: definedOnly(tls ?? {}) } : {}),
    ...credentialsOf({ ...credentialsInUrls(config), ...definedOnly(credentials) }),
  });
  discovered.set(config, connection.info?.connect_urls ?? []);
  return connection;
}

/**
 * Returns the credentials in the server URLs, which the library ignores. As for other clients of NATS, a name without a
 * password is a token.
 */
function credentialsInUrls({ servers, user, password, passwordFile }: NatsServerConfig): {
  user?: string;
  token?: string;
} {
  const name = servers.map((url) => URL.parse(url)?.username).find(Boolean);
  if (name === undefined || user !== undefined) return {};
  return { [(password ?? passwordFile) === undefined ? 'token' : 'user']: decodeURIComponent(name) };
}

/** Returns credentials that are read again for each connection. */
function credentialsOf({
  credentialsFile,
  user,
  password,
  passwordFile,
  token,
}: Omit<NatsServerConfig, 'servers' | 'tls'>): ConnectionOptions {
  if (credentialsFile !== undefined) {
    const read = latestText(credentialsFile);
    return { authenticator: credsAuthenticator(() => Buffer.from(read())) };
  }
  if (token !== undefined) return { token };
  if (user === undefined) return {};
  if (passwordFile === undefined) return { user, ...(password === undefined ? {} : { pass: password }) };
  const read = latestText(passwordFile);
  return { authenticator: usernamePasswordAuthenticator(user, () => read().trim()) };
}
