import { type IssuerConfig, isProtectedUrl } from '@grapevine/shared/config/gateway/issuers-schema.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { RefCountedMap } from '../../collections/ref-counted.ts';
import type { Credentials } from '../credentials.ts';
import { type FetchedKeys, JwksUrl, type JwksUrlOptions } from './jwks-url.ts';
import { allTokenKeys, type KeySource, noTokenKeys, openJwksFile, type TokenKeys } from './token-keys.ts';

/** `gateway.auth`, which has no file of keys in some standalone gateways. */
export type AuthSources = Omit<GatewayConfig['auth'], 'jwksFile'> & Pick<IssuerConfig, 'jwksFile'>;

/** The keys of all issuers. */
export interface OpenTokenKeys extends Required<Pick<Credentials, 'tokenKeys' | 'issuerKeys'>> {
  /** Where the keys come from, by the name of the option below `gateway.auth`. */
  readonly sources: Readonly<Record<string, KeySource>>;
}

/**
 * Opens the key files and URLs of all issuers. Disposing `opened` stops watching these sources. Throws `CONFIG_INVALID`
 * when a file cannot be used.
 */
export async function openTokenKeys(
  auth: AuthSources,
  { clock, logger }: Pick<JwksUrlOptions, 'clock' | 'logger'>,
  fetchedKeys: RefCountedMap<FetchedKeys>,
  opened: AsyncDisposableStack,
): Promise<OpenTokenKeys> {
  const sources: Record<string, KeySource> = {};
  const keep = (option: string, source: KeySource): TokenKeys => {
    sources[option] = source;
    return opened.adopt(source, () => source.stop());
  };
  const open = async (
    { issuer, jwksFile: path, jwksUrl: url, requireKeyId }: IssuerConfig,
    section: string,
  ): Promise<TokenKeys> => {
    const file = path === undefined ? undefined : keep(`${section}jwksFile`, await openJwksFile(path, logger));
    if (url === undefined && (file !== undefined || !isProtectedUrl(issuer))) return file ?? noTokenKeys;
    const source = { url: url ?? issuer, discover: url === undefined, requireKeyId };
    const nothingYet = (): FetchedKeys => ({ text: undefined, keys: new Map() });
    const last = opened.use(fetchedKeys.acquire(JSON.stringify(source), nothingYet)).value;
    const options = { ...source, last, refreshMs: auth.jwksRefreshMs, clock, logger };
    const remote = keep(`${section}jwksUrl`, await JwksUrl.open(options));
    return file === undefined ? remote : allTokenKeys(file, remote);
  };

  // The issuers are opened concurrently, because each unreachable issuer takes a timeout.
  const main = open(auth, '');
  const named = Object.entries(auth.issuers).map(
    async ([name, issuer]) => [name, await open(issuer, `issuers.${name}.`)] as const,
  );
  // If one source fails, the other sources must be in `opened` before it is disposed.
  await Promise.allSettled([main, ...named]);
  return { tokenKeys: await main, issuerKeys: new Map(await Promise.all(named)), sources };
}
