import { GrapevineError } from '../errors/grapevine-error.ts';

export interface ListenAddress {
  /** What error messages and metrics call the listener, such as `gateway` or `node-1 gossip`. */
  readonly name: string;
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** The option or flag that changes the port; the error for a port in use names this option or flag. */
  readonly portFlag: string;
}

/** Explanations for the error codes of hosts that this machine cannot listen on. */
const wrongHost = new Map([
  ['EADDRNOTAVAIL', 'this machine does not have this address'],
  ['EAFNOSUPPORT', 'this machine does not support this IP version'],
  ['EINVAL', 'this machine cannot listen on such an address'],
  ['ENOTFOUND', 'the host name does not exist'],
  ['EAI_AGAIN', 'the host name could not be resolved'],
]);

/**
 * Converts the error of a socket that could not listen into `PORT_TAKEN` or `CONFIG_INVALID`, with a message that says
 * how to solve the problem. Returns other errors unchanged. `what` is `Port` or `UDP port`.
 */
export function listenFailure(error: unknown, what: string, { name, host, port, portFlag }: ListenAddress): unknown {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  const place = `${what} ${port} on ${host} (${name})`;
  if (code === 'EADDRINUSE' || code === 'EACCES') {
    const why = code === 'EACCES' ? 'may not be opened by this user' : 'is already in use';
    return new GrapevineError('PORT_TAKEN', `${place} ${why}; choose another with ${portFlag}.`, { cause: error });
  }
  const reason = wrongHost.get(code);
  if (reason === undefined) return error;
  return new GrapevineError('CONFIG_INVALID', `${place} cannot be opened: ${reason}.`, { cause: error });
}
