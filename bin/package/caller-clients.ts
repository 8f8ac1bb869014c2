import { type ConnectOptions, connect, type Grapevine } from '../../client/src/connect.ts';
import {
  type IdentityVerifierOptions,
  identityIn,
  identityVerifier,
  type RequestWithHeaders,
} from '../../shared/src/server-library/identity-verifier.ts';

export interface CallerClientOptions extends IdentityVerifierOptions, Pick<ConnectOptions, 'fetch' | 'encryption'> {}

/**
 * Returns a function that gives a request a client which acts as its caller, for about 20 seconds. The upstream needs
 * `actsForCaller`. That function rejects like the one of `identityVerifier`. A client need not be closed, unless it
 * subscribes or has an outbox.
 *
 * @example
 * const clientFor = callerClients({ gateway: 'http://127.0.0.1:8080', upstream: 'shop' });
 * const { messages } = await (await clientFor(request)).messages('rooms/lobby');
 */
export function callerClients({
  gateway,
  upstream,
  ...options
}: CallerClientOptions): (request: RequestWithHeaders) => Promise<Grapevine> {
  const identify = identityVerifier({ gateway, upstream });
  return async (request) => {
    // The gateway would also accept an identity for another service, which has not sent its request here.
    await identify(request);
    return connect({ ...options, url: String(gateway), token: identityIn(request) });
  };
}
