import { operations, type ResponseOf } from '@grapevine/shared/contracts/operations.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Caller } from '../cluster-client/caller.ts';
import { ClusterClient, type PublishOrder } from '../cluster-client/cluster-client.ts';
import { mayBeStored } from '../cluster-client/nodes/responses.ts';
import type { Quotas } from './quotas.ts';

/** What a node keeps for a message besides its content: topic, author, keys, hashes and index records. */
const overheadBytes = 512;

/**
 * Counting in a topic takes up to as long as examining this many messages, at 3 µs each, even if the topic is empty.
 */
const messagesPerTopic = 150;

type Options = ConstructorParameters<typeof ClusterClient>[0] & { readonly quotas: Quotas };

/**
 * The cluster client of a BFF, which keeps each end user within their quotas. All APIs publish and read through this
 * client, so a batch, a stream or an alias is charged for the calls that it causes. The feeds get `quotas` with the
 * other options.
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
    // A refused publish costs `overheadBytes`, because the topic's owner still writes a log record for its decision (an
    // empty plan). A failed publish costs its full size, because the next owner may store the message.
    const spent = (error: GrapevineError): number => {
      if (mayBeStored(error) || (error.status >= 500 && error.code !== 'QUEUE_FULL')) return bytes;
      return error.code === 'RATE_LIMITED' ? 0 : overheadBytes;
    };
    return this.#quotas.publish(identity.subject, { messages: 1, bytes }, () => super.publishIf(...args), spent);
  }

  override readonly call: ClusterClient['call'] = (caller, name, request) => {
    const call = (sender: Caller) => super.call(sender, name, request);
    if (name === 'countUnread' || name === 'readOverview') return this.#count(caller, call);
    return operations[name].method === 'GET' || 'onlyReads' in operations[name]
      ? this.#read(caller, call)
      : call(caller);
  };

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

  /**
   * A read that returns unread counts. Only the result tells how many messages the node has examined, so they are
   * charged afterwards.
   */
  #count<Result>(caller: Caller, read: (reader: Caller) => Promise<Result>): Promise<Result> {
    const { identity } = caller;
    if (!isEndUser(identity)) return read(caller);
    return this.#read(caller, async (reader) => {
      await this.#quotas.countedMessages.take(identity.subject, 0);
      const result = await read(reader);
      await this.#quotas.countedMessages.add(identity.subject, countedIn(result as Counts));
      return result;
    });
  }

  #read<Result>(caller: Caller, read: (reader: Caller) => Promise<Result>): Promise<Result> {
    const { identity, signal } = caller;
    if (!isEndUser(identity)) return read(caller);
    return this.#quotas.read(identity.subject, () => {
      signal?.throwIfAborted();
      // A node finishes a read even if its caller has left. So the turn lasts until the node responds. Otherwise a user
      // could get around the turns by cancelling reads.
      return read({ ...caller, signal: undefined, deadlineMs: undefined });
    });
  }
}

type Counts = ResponseOf<'countUnread'> | ResponseOf<'readOverview'>;

function countedIn(result: Counts): number {
  const counts = 'items' in result ? result.items.map(({ unread }) => unread) : [result];
  return counts.reduce((sum, { examined }) => sum + messagesPerTopic + examined, 0);
}

function messageBytes({ body, headers }: PublishOrder['messages'][number]): number {
  let bytes = overheadBytes + Buffer.byteLength(body);
  for (const [name, value] of Object.entries(headers ?? {})) bytes += name.length + Buffer.byteLength(String(value));
  return bytes;
}
