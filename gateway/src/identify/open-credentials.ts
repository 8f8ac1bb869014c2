import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import { RefCountedMap } from '../collections/ref-counted.ts';
import { parseApiKeys } from './api-keys.ts';
import type { ApiKeySet, Credentials } from './credentials.ts';
import { noRevocations, parseRevocations } from './revocations/revocations.ts';
import type { FetchedKeys } from './tokens/jwks-url.ts';
import { type AuthSources, openTokenKeys } from './tokens/open-token-keys.ts';

/**
 * For each configured source, by the name of its option: whether the source is unusable, so that its previous content
 * still applies.
 */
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

/**
 * Throws `CONFIG_INVALID`, naming the file, when a file cannot be read or used. Configurations share `fetchedKeys`, so
 * that a reload keeps the keys of an issuer that is down.
 */
export async function openCredentials(
  auth: AuthSources,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  fetchedKeys = new RefCountedMap<FetchedKeys>(),
): Promise<OpenCredentials> {
  await using opened = new AsyncDisposableStack();
  const { tokenKeys, issuerKeys, sources } = await openTokenKeys(auth, { clock, logger }, fetchedKeys, opened);
  const openFile = async <Value>(
    what: string,
    path: string | undefined,
    parse: (text: string, path: string, before?: Value) => Value,
  ): Promise<WatchedFiles<Value> | undefined> => {
    if (path === undefined) return undefined;
    const options = { what, paths: [path], logger };
    const file = await WatchedFiles.open<Value>({
      ...options,
      parse: ([text = ''], before) => parse(text, path, before),
    });
    return opened.adopt(file, () => file.stop());
  };
  const issuerNames = Object.keys(auth.issuers);
  const apiKeys = await openFile('API keys', auth.apiKeysFile, (text, path) => parseApiKeys(text, path, issuerNames));
  const revocations = await openFile('revocation list', auth.revocationsFile, parseRevocations);
  const all = [...Object.values(sources), apiKeys, revocations];
  const running = opened.move();
  return {
    name: 'credentials',
    tokenKeys,
    issuerKeys,
    get apiKeys() {
      return apiKeys?.value ?? noApiKeys;
    },
    get revocations() {
      return revocations?.value ?? noRevocations;
    },
    reload: async () => {
      await Promise.all(all.map((source) => source?.reload()));
    },
    onChange: (listener) => {
      for (const source of all) source?.onChange(listener);
    },
    staleSources: () => ({
      ...Object.fromEntries(Object.entries(sources).map(([option, { isStale }]) => [option, isStale])),
      ...(apiKeys && { apiKeysFile: apiKeys.isRefused }),
      ...(revocations && { revocationsFile: revocations.isRefused }),
    }),
    stop: () => running.disposeAsync(),
  };
}
