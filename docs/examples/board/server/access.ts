/** Where the gateway is, and the tokens that this application signs for it. */
import { importJWK, SignJWT } from 'jose';

const permissions = {
  user: 'messages:read:cards messages:post:cards messages:share:cards messages:read:sales messages:post:bookings',
  worker: 'queues:work:bookings messages:read:bookings messages:write:sales',
};

export function gatewayUrl(): string {
  return setting('BOARD_GATEWAY');
}

export async function signToken(subject: string, role: keyof typeof permissions): Promise<string> {
  const key = JSON.parse(setting('BOARD_KEY'));
  return new SignJWT({ scope: permissions[role] })
    .setProtectedHeader({ alg: 'EdDSA', kid: key.kid })
    .setIssuer('grapevine')
    .setAudience('grapevine')
    .setSubject(subject)
    .setIssuedAt()
    .setExpirationTime('15 minutes')
    .sign(await importJWK(key, 'EdDSA'));
}

function setting(name: string): string {
  const value = process.env[name];
  if (value === undefined) throw new Error(`Set ${name}, or start the application with npm run dev.`);
  return value;
}
