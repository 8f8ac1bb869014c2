import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import type { ClientTlsConfig } from '../config/schema.ts';
import { decodeText } from '../files/decode-text.ts';
import { type ClientCertificates, readClientCertificates } from '../run-service/client-certificates.ts';

/** Where a Redis server is, and as whom to sign in, in the form of the configuration. */
export interface RedisServerConfig {
  /** `redis://` or `rediss://`, with the name of the user but no password. */
  readonly url: string;
  readonly password?: string | undefined;
  readonly passwordFile?: string | undefined;
  readonly tls?: ClientTlsConfig | undefined;
}

/** Limits of a connection. */
export interface RedisConnectionLimits {
  readonly connectMs: number;
  /** Interval of pings. A connection without a response for three intervals is closed. */
  readonly pingMs: number;
  /** Commands that wait for a response. */
  readonly maxCommands: number;
}

/** Options of the Redis client. */
export interface RedisOptions {
  readonly url: string;
  readonly username?: string;
  readonly password?: string;
  readonly RESP: 2;
  readonly disableClientInfo: true;
  readonly disableOfflineQueue: true;
  readonly commandsQueueMaxLength: number;
  readonly pingInterval: number;
  readonly socket: ClientCertificates & {
    readonly tls?: true;
    readonly servername?: string;
    readonly connectTimeout: number;
    readonly socketTimeout: number;
    readonly reconnectStrategy: false;
  };
}

/**
 * Returns options for one connection, with the current password and certificates. The options turn off reconnection,
 * because the password and the certificates may change. Throws an error with the reason if a file cannot be used.
 */
export async function redisOptions(
  { url, password, passwordFile, tls }: RedisServerConfig,
  { connectMs, pingMs, maxCommands }: RedisConnectionLimits,
): Promise<RedisOptions> {
  const server = new URL(url);
  const username = decodeURIComponent(server.username);
  // The client would sign in a user from the URL without the password.
  server.username = '';
  const current = passwordFile === undefined ? password : decodeText(await readFile(passwordFile)).trim();
  // Neither the client nor Node sends the name of the host (SNI) by itself. An address is not allowed there.
  const name = isIP(server.hostname.replace(/^\[|\]$/g, '')) === 0 ? { servername: server.hostname } : {};
  return {
    url: server.href,
    ...(username === '' ? {} : { username }),
    ...(current === undefined ? {} : { password: current }),
    // Redis before 6, and many proxies, do not know the newer protocol.
    RESP: 2,
    // Users with few permissions may not send the client's information.
    disableClientInfo: true,
    disableOfflineQueue: true,
    commandsQueueMaxLength: maxCommands,
    pingInterval: pingMs,
    socket: {
      ...(server.protocol === 'rediss:' ? { tls: true, ...name, ...(await readClientCertificates(tls ?? {})) } : {}),
      connectTimeout: connectMs,
      socketTimeout: 3 * pingMs,
      reconnectStrategy: false,
    },
  };
}
