import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { issuerName } from './accounts.ts';
import type { Provider } from './provider.ts';

/**
 * All permissions of the application. `{sub}` is the user, and `{rooms}` each room in the user's claim of that name.
 */
const claims = {
  everyone: [
    'messages:read:rooms/{rooms}',
    'messages:post:rooms/{rooms}',
    'messages:read:users/{sub}/*',
    'messages:post:users/{sub}/read',
    'messages:read:team',
    'messages:post:team',
    'messages:post:orders',
    'messages:post:assistant',
  ],
  grants: { role: { moderator: ['cluster:revoke'] } },
};

interface Addresses {
  readonly publicUrl: string;
  readonly pagesUrl: string;
  readonly provider: Provider;
}

/** Writes the gateway's configuration and its two secrets to `folder`. Returns the path of the configuration. */
export async function writeConfig(directory: string, { publicUrl, pagesUrl, provider }: Addresses): Promise<string> {
  const write = async (name: string, content: string): Promise<string> => {
    await writeFile(join(directory, name), content);
    return join(directory, name);
  };
  const gateway = {
    auth: {
      issuers: { [issuerName]: { issuer: provider.url, audience: 'chat', claims } },
      signIn: {
        issuer: provider.url,
        clientId: provider.clientId,
        clientSecretFile: await write('client-secret', provider.clientSecret),
        keyFile: await write('cookie.key', randomBytes(32).toString('hex')),
        publicUrl,
        keepClaims: ['rooms'],
      },
    },
    upstreams: { pages: { instances: [pagesUrl], healthCheck: 'none' } },
    extraRoutes: [{ name: 'pages', path: '/**', upstream: 'pages', scopes: 'public' }],
  };
  // JSON is valid YAML.
  return write('grapevine.yaml', JSON.stringify({ gateway }));
}
