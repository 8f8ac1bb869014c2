/**
 * The configurations in docs/how-to/identity-providers.md, with made-up claims in the shape that each provider sends.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { configWarnings } from '@grapevine/shared/config/warnings.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { callerOf } from '../claims.ts';
import { unmetClaim } from '../required-claims.ts';
import { issuersOf } from './issuers.ts';

const page = readFileSync(join(import.meta.dirname, '../../../../docs/how-to/identity-providers.md'), 'utf8');

const tokens = {
  Auth0: {
    claims: {
      iss: 'https://example.eu.auth0.com/',
      sub: 'auth0|64f0c2',
      aud: ['https://messages.example.com', 'https://example.eu.auth0.com/userinfo'],
      azp: 'kX2v9',
      scope: 'openid profile read:news',
      permissions: ['read:news', 'write:news', 'read:billing'],
    },
    subject: 'auth0:auth0|64f0c2',
    scopes: ['messages:post:news/*', 'messages:read:news/*'],
  },
  'Microsoft Entra ID': {
    claims: {
      iss: 'https://login.microsoftonline.com/TENANT-ID/v2.0',
      aud: 'API-CLIENT-ID',
      sub: 'AAAAAAAAAAAAAAAAAAAAAIkzqFVrSaSaFHy782bbtaQ',
      oid: '690222be-ff1a-4d56-abd1-7e4f7d38e474',
      scp: 'Messages.Read Messages.Write',
      roles: ['Operator'],
      ver: '2.0',
    },
    subject: 'entra:690222be-ff1a-4d56-abd1-7e4f7d38e474',
    scopes: ['messages:read', 'messages:post', 'cluster:read', 'cluster:admin'],
  },
  Firebase: {
    claims: {
      iss: 'https://securetoken.google.com/my-project',
      aud: 'my-project',
      sub: 'Zx81',
      user_id: 'Zx81',
      email_verified: true,
      firebase: { identities: {}, sign_in_provider: 'password' },
      team: 'a',
    },
    subject: 'firebase:Zx81',
    scopes: ['messages:post:team-a/*', 'messages:read:public/*', 'messages:read:team-a/*'],
  },
  Keycloak: {
    claims: {
      iss: 'https://sso.example.com/realms/shop',
      aud: ['messages', 'account'],
      sub: 'f1a7',
      preferred_username: 'ada',
      realm_access: { roles: ['offline_access', 'warehouse', 'uma_authorization'] },
      scope: 'openid email profile',
    },
    subject: 'keycloak:f1a7',
    scopes: ['messages:post:shipments', 'messages:read:orders/*'],
  },
  Okta: {
    claims: {
      ver: 1,
      iss: 'https://example.okta.com/oauth2/default',
      aud: 'api://default',
      sub: 'ada@example.com',
      uid: '00u1',
      scp: ['openid', 'messages:write:team-a/chat'],
      groups: ['Everyone', 'Team A'],
    },
    subject: 'okta:00u1',
    scopes: ['messages:read:team-a/*'],
  },
  'Amazon Cognito': {
    claims: {
      iss: 'https://cognito-idp.eu-west-1.amazonaws.com/POOL-ID',
      sub: 'c4d1',
      client_id: 'APP-CLIENT-ID',
      token_use: 'access',
      'cognito:groups': ['staff'],
    },
    subject: 'cognito:c4d1',
    scopes: ['messages:read:orders/*'],
  },
};

for (const [provider, { claims, subject, scopes }] of Object.entries(tokens)) {
  test(`tokens of ${provider} work with the documented configuration`, async () => {
    await using directory = await temporaryFolder();
    const example = page.split(`## ${provider}\n`)[1]?.split('```yaml\n')[1]?.split('```')[0];
    assert.ok(example !== undefined, `docs/how-to/identity-providers.md has an example for ${provider}`);
    const file = join(directory.path, `${provider}.yaml`);
    writeFileSync(file, example);
    const config = loadConfig({ file, environment: {} });
    assert.deepEqual(configWarnings(config, {}, { environment: {} }), []);
    const { auth } = config.gateway;
    assert.deepEqual(
      { ...auth, issuers: {} },
      loadConfig({ environment: {} }).gateway.auth,
      "the operator's tokens stay valid",
    );
    const issuer = issuersOf(auth).get(claims.iss);
    assert.ok(issuer !== undefined);
    assert.ok('aud' in claims ? [claims.aud].flat().includes(issuer.audience) : !issuer.requireAudience);
    assert.equal(unmetClaim(claims, issuer.claims.require), undefined);
    const caller = callerOf(claims, issuer);
    assert.deepEqual([caller.subject, caller.scopes], [subject, scopes]);
  });
}
