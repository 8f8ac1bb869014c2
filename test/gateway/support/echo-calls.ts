import {
  Client,
  type ClientDuplexStream,
  credentials,
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServiceDefinition,
  type StatusObject,
} from '@grpc/grpc-js';

const asIs = (bytes: Buffer): Buffer => bytes;
const method = (path: string) => ({
  path,
  requestStream: true,
  responseStream: true,
  requestSerialize: asIs,
  requestDeserialize: asIs,
  responseSerialize: asIs,
  responseDeserialize: asIs,
});

/** Every call is a stream of messages in both directions; calls with one message are a special case. */
export const echoMethod = '/test.Echo/Call';
const service: ServiceDefinition = { Call: method(echoMethod) };

export type EchoCall = ServerDuplexStream<Buffer, Buffer>;

/** A gRPC server that speaks only HTTP/2, without TLS. */
export interface EchoServer {
  readonly url: string;
  /** Calls so far, and how many of them the client cancelled. */
  readonly calls: readonly EchoCall[];
  readonly cancelled: () => number;
  respondWith(handler: (call: EchoCall) => void): void;
  stop(): void;
}

/** Returns every message, and ends the call when the client does. */
const echo = (call: EchoCall): void => {
  call.on('data', (message: Buffer) => call.write(message));
  call.on('end', () => call.end(trailersOf({ echoed: 'all' })));
};

export async function startEchoServer(): Promise<EchoServer> {
  const calls: EchoCall[] = [];
  let cancelled = 0;
  let handler = echo;
  const server = new Server();
  server.addService(service, {
    Call: (call: EchoCall) => {
      calls.push(call);
      call.on('cancelled', () => cancelled++);
      handler(call);
    },
  });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  return {
    url: `http://127.0.0.1:${port}`,
    calls,
    cancelled: () => cancelled,
    respondWith: (next) => {
      handler = next;
    },
    stop: () => server.forceShutdown(),
  };
}

export function trailersOf(values: Readonly<Record<string, string>>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(values)) metadata.set(name, value);
  return metadata;
}

/** How a call ended. */
export type CallStatus = Pick<StatusObject, 'code' | 'details' | 'metadata'>;

export interface OpenCall {
  readonly stream: ClientDuplexStream<Buffer, Buffer>;
  readonly messages: readonly string[];
  readonly status: Promise<CallStatus>;
}

/** Calls the echo method at a gateway. Close the client when the test has ended. */
export class EchoClient {
  readonly #client: Client;

  constructor(port: number) {
    this.#client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  }

  call(metadata: Readonly<Record<string, string>>, deadline?: Date): OpenCall {
    const { path, requestSerialize, responseDeserialize } = method(echoMethod);
    const options = deadline === undefined ? {} : { deadline };
    const stream = this.#client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      trailersOf(metadata),
      options,
    );
    const messages: string[] = [];
    stream.on('data', (message: Buffer) => messages.push(message.toString()));
    // `status` reports the same.
    stream.on('error', () => {});
    return { stream, messages, status: new Promise((resolve) => stream.once('status', resolve)) };
  }

  close(): void {
    this.#client.close();
  }
}
