import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { slowReader } from '@grapevine/bff-core/cluster-client/streams/read-timeout.ts';
import { graphQLErrorOf, presentErrors, type ReportFor } from '@grapevine/bff-core/graphql/graphql-errors.ts';
import { isDeeperThan } from '@grapevine/shared/contracts/input/json-depth.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { MessageBudget, messagesPerSecond, tryAgainLater } from '@grapevine/shared/web-sockets/message-budget.ts';
import { type ExecutionResult, type GraphQLError, locatedError } from 'graphql';
import { CloseCode, GRAPHQL_TRANSPORT_WS_PROTOCOL, type Message, MessageType, parseMessage } from 'graphql-ws';
import { isAsyncIterable } from 'graphql-yoga';
import type { ClientSocket, SocketListener } from './client-socket.ts';
import type { EncodedResult } from './shared-results.ts';
import { type OperationParts, type OperationRequest, startOperation } from './socket-operations.ts';
import { SocketWriter } from './socket-writer.ts';

export interface SessionParts extends OperationParts {
  readonly reportFor: ReportFor;
  readonly clock: Clock;
  readonly slowReaderMs: number;
  /**
   * The most open subscriptions on one WebSocket. Mutations are not counted: they end soon, and the rate limit for the
   * socket's messages limits them.
   */
  readonly maxSubscriptionsPerSocket: number;
}

/** Time within which a client has to send `connection_init`, in milliseconds. */
const initTimeoutMs = 10_000;
/** Every result repeats the id of its operation. Clients use counters or UUIDs. */
const maxIdLength = 1_024;
/**
 * Levels of arrays and objects in a ping. Its pong repeats them, and `JSON.stringify` throws if there are thousands.
 */
const maxPingDepth = 64;

/** Why a connection is closed, with code and reason. */
const violations = {
  otherProtocol: [CloseCode.SubprotocolNotAcceptable, 'Subprotocol not acceptable'],
  invalidMessage: [CloseCode.BadRequest, 'Invalid message received'],
  noInit: [CloseCode.ConnectionInitialisationTimeout, 'Connection initialisation timeout'],
  secondInit: [CloseCode.TooManyInitialisationRequests, 'Too many initialisation requests'],
  beforeInit: [CloseCode.Unauthorized, 'Unauthorized'],
  idInUse: [CloseCode.SubscriberAlreadyExists, 'Subscriber for this id already exists'],
  flooding: [tryAgainLater, `Expected ${messagesPerSecond} messages a second.`],
} as const;
type Violation = keyof typeof violations;

interface Operation {
  /** The id that the client has chosen. */
  readonly id: string;
  /** The text with which each result of the operation begins. */
  readonly prefix: string;
  readonly ended: AbortController;
  /** The results of a subscription that has started. */
  results: AsyncIterator<ExecutionResult> | undefined;
}

/**
 * The server's side of `graphql-transport-ws` on one WebSocket (PROTOCOL.md of graphql-ws). The library's own server
 * would encode every result again for each subscriber.
 */
export class SocketSession implements SocketListener {
  readonly #socket: ClientSocket;
  readonly #onClosed: () => void;
  readonly #writer: SocketWriter;
  readonly #caller: Caller;
  readonly #parts: SessionParts;
  readonly #budget: MessageBudget;
  readonly #operations = new Map<string, Operation>();
  /** The ids of the operations that are subscriptions. */
  readonly #subscriptions = new Set<string>();
  /** Undefined once the client has sent `connection_init`. */
  #initTimer: NodeJS.Timeout | undefined;

  constructor(socket: ClientSocket, caller: Caller, parts: SessionParts, onClosed: () => void) {
    this.#onClosed = onClosed;
    this.#socket = socket;
    this.#writer = new SocketWriter(socket, parts.slowReaderMs);
    this.#caller = caller;
    this.#parts = parts;
    this.#budget = new MessageBudget(parts.clock);
  }

  start(): void {
    this.#initTimer = setTimeout(() => this.#close('noInit'), initTimeoutMs);
    this.#socket.listen(this);
    if (this.#socket.protocol !== GRAPHQL_TRANSPORT_WS_PROTOCOL) this.#close('otherProtocol');
  }

  get openSubscriptions(): number {
    return this.#subscriptions.size;
  }

  onDrain(): void {
    this.#writer.onDrain();
  }

  onProgress(): void {
    this.#writer.onProgress();
  }

  onClose(): void {
    clearTimeout(this.#initTimer);
    for (const id of this.#operations.keys()) this.#end(id);
    this.#writer.onClose();
    this.#onClosed();
  }

  onMessage(text: string): void {
    const violation = this.#budget.take() ? this.#handle(text) : 'flooding';
    if (violation !== undefined) this.#close(violation);
  }

  #handle(json: string): Violation | undefined {
    const message = messageIn(json);
    const isAcknowledged = this.#initTimer === undefined;
    switch (message?.type) {
      case MessageType.ConnectionInit:
        if (isAcknowledged) return 'secondInit';
        clearTimeout(this.#initTimer);
        this.#initTimer = undefined;
        this.#send({ type: MessageType.ConnectionAck });
        return undefined;
      case MessageType.Subscribe:
        if (!isAcknowledged) return 'beforeInit';
        if (message.id.length > maxIdLength) return 'invalidMessage';
        if (this.#operations.has(message.id)) return 'idInUse';
        void this.#start(message.id, { payload: message.payload, json });
        return undefined;
      case MessageType.Complete:
        this.#end(message.id);
        this.#writer.drop(message.id);
        return undefined;
      case MessageType.Ping:
        if (isDeeperThan(maxPingDepth, message)) return 'invalidMessage';
        // Responses to a client that reads nothing would pile up.
        if (!this.#writer.isFull) this.#send({ ...message, type: MessageType.Pong });
        return undefined;
      case MessageType.Pong:
        return undefined;
      default:
        return 'invalidMessage';
    }
  }

  #close(violation: Violation): void {
    const [code, reason] = violations[violation];
    this.#socket.close(code, reason);
  }

  async #start(id: string, request: OperationRequest): Promise<void> {
    const prefix = `{"id":${JSON.stringify(id)},"type":"next","payload":`;
    const operation: Operation = { id, prefix, ended: new AbortController(), results: undefined };
    this.#operations.set(id, operation);
    const caller = { ...this.#caller, signal: operation.ended.signal };
    const outcome = await startOperation(this.#parts, request, caller, () => this.#admitSubscription(operation));
    if (isAsyncIterable(outcome)) void this.#stream(operation, outcome[Symbol.asyncIterator]());
    // Only errors of fields have a path. Errors without a path mean that nothing was executed.
    else if (outcome.errors?.every(({ path }) => path === undefined)) this.#fail(operation, outcome.errors);
    else this.#respond(operation, outcome);
  }

  #admitSubscription(operation: Operation): void {
    const max = this.#parts.maxSubscriptionsPerSocket;
    if (this.#subscriptions.size >= max) throw tooMany(max);
    if (this.#isOpen(operation)) this.#subscriptions.add(operation.id);
  }

  #respond(operation: Operation, result: ExecutionResult): void {
    if (this.#isOpen(operation)) this.#writer.respond(operation.id, `${operation.prefix}${this.#encode(result)}}`);
    this.#complete(operation);
  }

  /** The next event is read only when the client can take it. */
  async #stream(operation: Operation, results: AsyncIterator<ExecutionResult>): Promise<void> {
    operation.results = results;
    if (!this.#isOpen(operation)) return stop(operation);
    try {
      for (let step = await results.next(); !step.done && this.#isOpen(operation); step = await results.next()) {
        const drained = this.#writer.sendResult(operation.id, operation.prefix, this.#encode(step.value), '}');
        if (drained === undefined || (await drained)) continue;
        return this.#respond(operation, { errors: [graphQLErrorOf(slowReader(this.#parts.slowReaderMs))] });
      }
      this.#complete(operation);
    } catch (error) {
      this.#fail(operation, [locatedError(error, undefined)]);
    }
  }

  #encode(result: EncodedResult): string {
    return result.stringify?.() ?? JSON.stringify(this.#present(result));
  }

  #present(result: ExecutionResult): ExecutionResult {
    return presentErrors(result, this.#parts.reportFor(this.#caller.requestId));
  }

  #complete(operation: Operation): void {
    this.#finish(operation, { id: operation.id, type: MessageType.Complete });
  }

  #fail(operation: Operation, errors: readonly GraphQLError[]): void {
    if (!this.#isOpen(operation)) return;
    const payload = this.#present({ errors }).errors?.map((error) => error.toJSON()) ?? [];
    this.#finish(operation, { id: operation.id, type: MessageType.Error, payload });
  }

  #finish(operation: Operation, last: Message): void {
    if (!this.#isOpen(operation)) return;
    this.#end(operation.id);
    this.#send(last);
  }

  /** A client may reuse an id as soon as it has ended the operation, so this compares the operations, not their ids. */
  #isOpen(operation: Operation): boolean {
    return this.#operations.get(operation.id) === operation;
  }

  #end(id: string): void {
    const operation = this.#operations.get(id);
    this.#operations.delete(id);
    this.#subscriptions.delete(id);
    if (operation !== undefined) stop(operation);
  }

  #send(message: Message): void {
    this.#writer.respond('id' in message ? message.id : '', JSON.stringify(message));
  }
}

/** All operations share one abort reason: creating an error takes longer than ending a subscription. */
const endReason = new DOMException('The operation has ended.', 'AbortError');

function stop({ ended, results }: Operation): void {
  ended.abort(endReason);
  // Errors of a source that is no longer read are ignored.
  results?.return?.().catch(() => undefined);
}

function messageIn(text: string): Message | undefined {
  try {
    return parseMessage(text);
  } catch {
    return undefined;
  }
}

function tooMany(max: number): GrapevineError {
  return new GrapevineError(
    'BAD_REQUEST',
    `Expected at most ${max} subscriptions over one WebSocket; end one, or open another WebSocket.`,
  );
}
