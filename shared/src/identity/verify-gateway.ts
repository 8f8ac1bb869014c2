import type { IncomingMessage } from 'node:http';
import { identityHeader } from '../contracts/headers.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { certificateProblem } from '../http/tls-server.ts';
import type { Identity, IdentityVerifier } from './identity.ts';

/**
 * Returns the caller that a gateway has authenticated for a BFF. Throws `INTERNAL_AUTH_FAILED` if the gateway has no
 * valid certificate although this BFF uses TLS, and the errors of `IdentityVerifier`.
 */
export function verifyGateway(
  verifier: IdentityVerifier,
  { socket, headers }: Pick<IncomingMessage, 'socket' | 'headers'>,
): Identity {
  const problem = certificateProblem(socket);
  if (problem !== undefined) {
    const found = `its certificate is missing, expired or of another authority (${problem})`;
    throw new GrapevineError('INTERNAL_AUTH_FAILED', `This server cannot trust the one that called it: ${found}.`);
  }
  const header = headers[identityHeader];
  return verifier.verify(typeof header === 'string' ? header : undefined);
}
