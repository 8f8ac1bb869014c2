import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import { parseApiKeys } from './api-keys.ts';
import type { ApiKeySet, Credentials } from './credentials.ts';
import { JwksUrl } from './jwks-url.ts';
import { noRevocations, parseRevocations } from './revocations.ts';
import { allTokenKeys, JwksFile } from './token-keys.ts';

/** For each configured source, by the name of its option: whether it is unusable, so that its previous content still applies. */
export type StaleSources = Readonly<Record<string, boolean>>;

/** Credentials from files and URLs that are reloaded when they change. */
export interface OpenCredentials extends Credentials, Stoppable {
  /** Checks all sources now. */
  reload(): Promise<void>;
  /** Calls `listener` after every change of keys or revocations. */
  onChange(listener: () => void): void;
  staleSources(): StaleSources;
}

const noApiKeys: ApiKeySet = new Map();

/** Throws `CONFIG_INVALID`, naming the file, when a file cannot be read or used. */
export async function openCredentials(
  auth: GatewayConfig['auth'],
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Promise<OpenCredentials> {
  await using opened = new AsyncDisposableStack();
  const jwksFile = await JwksFile.open({ path: auth.jwksFile, logger });
  opened.defer(() => jwksFile.stop());
  const { jwksUrl: url, jwksRefreshMs: refreshMs } = auth;
  const jwksUrl = url === undefined ? undefined : await JwksUrl.open({ url, refreshMs, clock, logger });
  if (jwksUrl !== undefined) opened.defer(() => jwksUrl.stop());
  const apiKeys = await openFile('API keys', auth.apiKeysFile, parseApiKeys, logger);
  opened.defer(async () => apiKeys?.stop());
  const revocations = await openFile('revocation list', auth.revocationsFile, parseRevocations, logger);
  opened.defer(async () => revocations?.stop());
  const running = opened.move();
  return {
    name: 'credentials',
    tokenKeys: jwksUrl === undefined ? jwksFile : allTokenKeys(jwksFile, jwksUrl),
    get apiKeys() {
      return apiKeys?.value ?? noApiKeys;
    },
    get revocations() {
      return revocations?.value ?? noRevocations;
    },
    reload: async () => {
      await Promise.all([jwksFile.reload(), jwksUrl?.refresh(), apiKeys?.reload(), revocations?.reload()]);
    },
    onChange: (listener) => {
      for (const source of [jwksFile, jwksUrl, apiKeys, revocations]) source?.onChange(listener);
    },
    staleSources: () => ({
      jwksFile: jwksFile.isStale,
      ...(jwksUrl && { jwksUrl: jwksUrl.isStale }),
      ...(apiKeys && { apiKeysFile: apiKeys.isRefused }),
      ...(revocations && { revocationsFile: revocations.isRefused }),
    }),
    stop: () => running.disposeAsync(),
  };
}

async function openFile<Value>(
  what: string,
  path: string | undefined,
  parse: (text: string, path: string, before?: Value) => Value,
  logger: Logger,
): Promise<WatchedFiles<Value> | undefined> {
  if (path === undefined) return undefined;
  return WatchedFiles.open({
    what,
    paths: [path],
    parse: ([text = ''], before) => parse(text, path, before),
    logger,
  });
}
