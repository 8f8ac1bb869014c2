/** Glewlwyd, an OpenID provider that Debian packages, on loopback with a database of its own. */
import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { CookieJar } from '../../../fixtures/cookie-jar.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { until } from '../../../fixtures/until.ts';

export interface Glewlwyd extends AsyncDisposable {
  readonly url: string;
  readonly issuer: string;
  /** Calls its API as its administrator. */
  administer(method: string, path: string, json: object): Promise<void>;
}

/** Calls the API as Glewlwyd's own pages do. Throws unless it succeeds. */
export async function callApi(jar: CookieJar, method: string, url: string, json: object): Promise<void> {
  const response = await jar.fetch(url, {
    method,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(json),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${url}: ${response.status} ${text}`);
}

export async function startGlewlwyd(directory: string): Promise<Glewlwyd> {
  const program = (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((one) => join(one, 'glewlwyd'))
    .find(existsSync);
  if (program === undefined) throw new Error('glewlwyd is not on PATH.');
  // The package may be installed, or only unpacked.
  const usr = join(realpathSync(program), '../..');
  const database = new DatabaseSync(join(directory, 'glewlwyd.db'));
  database.exec(
    `PRAGMA synchronous = OFF; ${readFileSync(join(usr, 'share/dbconfig-common/data/glewlwyd/install/sqlite3'), 'utf8')}`,
  );
  database.close();
  const port = await lastingPort();
  const url = `http://127.0.0.1:${port}`;
  const modules = join(usr, 'lib/glewlwyd');
  writeFileSync(
    join(directory, 'glewlwyd.conf'),
    `port=${port}
bind_address="127.0.0.1"
external_url="${url}"
login_url="login.html"
api_prefix="api"
log_mode="console"
log_level="ERROR"
cookie_secure=0
session_key="GLEWLWYD2_SESSION_ID"
admin_scope="g_admin"
profile_scope="g_profile"
hash_algorithm="SHA512"
user_module_path="${modules}/user"
user_middleware_module_path="${mkdtempSync(join(directory, 'no-modules-'))}"
client_module_path="${modules}/client"
user_auth_scheme_module_path="${modules}/scheme"
plugin_module_path="${modules}/plugin"
database={ type="sqlite3"; path="${join(directory, 'glewlwyd.db')}"; };
`,
  );
  const child = spawn(program, ['--config-file', join(directory, 'glewlwyd.conf')], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = once(child, 'exit');
  process.once('exit', () => child.kill('SIGKILL'));
  await until('Glewlwyd listens', () =>
    fetch(`${url}/config`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  const admin = new CookieJar(url);
  const administer = (method: string, path: string, json: object) => callApi(admin, method, `${url}/api${path}`, json);
  // The account that the package's script has put into the new database.
  await administer('POST', '/auth', { username: 'admin', password: 'password' });
  const issuer = `${url}/api/oidc`;
  await administer('POST', '/mod/plugin', {
    module: 'oidc',
    name: 'oidc',
    display_name: 'OIDC',
    parameters: pluginOptions(issuer),
  });
  await administer('PUT', '/scope/openid', {
    display_name: 'OpenID',
    description: 'OpenID',
    password_required: true,
    password_max_age: 0,
    scheme: {},
  });
  return {
    url,
    issuer,
    administer,
    [Symbol.asyncDispose]: async () => {
      child.kill('SIGKILL');
      await ended;
    },
  };
}

function pluginOptions(iss: string): object {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  return {
    iss,
    'jwt-type': 'rsa',
    'jwt-key-size': '256',
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    cert: publicKey.export({ type: 'spki', format: 'pem' }),
    'access-token-duration': 3_600,
    'refresh-token-duration': 3_600,
    'code-duration': 600,
    'refresh-token-rolling': false,
    'allow-non-oidc': false,
    'auth-type-code-enabled': true,
    'auth-type-token-enabled': false,
    'auth-type-id-token-enabled': true,
    'auth-type-none-enabled': false,
    'auth-type-password-enabled': false,
    'auth-type-client-enabled': false,
    'auth-type-refresh-enabled': true,
    'pkce-allowed': true,
    'subject-type': 'public',
    'name-claim': 'mandatory',
    'email-claim': 'mandatory',
    'session-management-allowed': true,
    'session-cookie-name': 'GLEWLWYD2_OIDC_SID',
    'session-cookie-expiration': 3_600,
  };
}
