import { operations } from '../../contracts/operations.ts';
import { isEndUser } from '../../end-users/end-user.ts';
import type { GrapevineError } from '../../errors/grapevine-error.ts';
import type { Caller } from '../cluster-client/caller.ts';
import { ClusterClient, type PublishOrder } from '../cluster-client/cluster-client.ts';
import type { Quotas } from './quotas.ts';

/** What a node keeps for a message besides its content: topic, author, keys, hashes and index records. */
const overheadBytes = 512;

type Options = ConstructorParameters<typeof ClusterClient>[0] & { readonly quotas: Quotas };

/**
 * The client of a BFF: it keeps each end user within their quotas. All APIs publish and read through it, so a batch, a
 * stream or an alias counts for what it does. Its feeds get `quotas` with the other options.
 */
export class FairClusterClient extends ClusterClient {
  readonly #quotas: Quotas;

  constructor(options: Options) {
    super(options);
    this.#quotas = options.quotas;
  }

  override publish(...args: Parameters<ClusterClient['publish']>): ReturnType<ClusterClient['publish']> {
    const [{ identity }, { messages }] = args;
    if (!isEndUser(identity)) return super.publish(...args);
    const bytes = messages.reduce((sum, message) => sum + messageBytes(message), 0);
    return this.#quotas.publish(identity.subject, { messages: messages.length, bytes }, () => super.publish(...args));
  }

  override publishIf(...args: Parameters<ClusterClient['publishIf']>): ReturnType<ClusterClient['publishIf']> {
    const [{ identity }, { message }] = args;
    if (!isEndUser(identity)) return super.publishIf(...args);
    const bytes = messageBytes(message);
    // A refusal makes the owner write an empty plan. After a failure, the next owner may store the message.
    const spent = ({ code, status }: GrapevineError): number =>
      code === 'RATE_LIMITED' ? 0 : status < 500 || code === 'QUEUE_FULL' ? overheadBytes : bytes;
    return this.#quotas.publish(identity.subject, { messages: 1, bytes }, () => super.publishIf(...args), spent);
  }

  override readonly call: ClusterClient['call'] = (caller, name, request) =>
    operations[name].method === 'GET' || 'onlyReads' in operations[name]
      ? this.#read(caller, (reader) => super.call(reader, name, request))
      : super.call(caller, name, request);

  override messages(...args: Parameters<ClusterClient['messages']>): ReturnType<ClusterClient['messages']> {
    const [caller, ...rest] = args;
    return this.#read(caller, (reader) => super.messages(reader, ...rest));
  }

  override messagesByIds(
    ...args: Parameters<ClusterClient['messagesByIds']>
  ): ReturnType<ClusterClient['messagesByIds']> {
    const [caller, ...rest] = args;
    return this.#read(caller, (reader) => super.messagesByIds(reader, ...rest));
  }

  override proof(...args: Parameters<ClusterClient['proof']>): ReturnType<ClusterClient['proof']> {
    const [caller, ...rest] = args;
    return this.#read(caller, (reader) => super.proof(reader, ...rest));
  }

  #read<Result>(caller: Caller, read: (reader: Caller) => Promise<Result>): Promise<Result> {
    const { identity, signal } = caller;
    if (!isEndUser(identity)) return read(caller);
    return this.#quotas.read(identity.subject, () => {
      signal?.throwIfAborted();
      // A node finishes a read whose caller has left. So the turn lasts until its response, or giving up would be a way
      // around it.
      return read({ ...caller, signal: undefined, deadlineMs: undefined });
    });
  }
}

function messageBytes({ body, headers }: PublishOrder['messages'][number]): number {
  let bytes = overheadBytes + Buffer.byteLength(body);
  for (const [name, value] of Object.entries(headers ?? {})) bytes += name.length + Buffer.byteLength(String(value));
  return bytes;
}
