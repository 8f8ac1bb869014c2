/** Clients of the public APIs. They use only what external clients know. */
import { parseEventStream } from '@grapevine/bff-core/cluster-client/streams/event-stream.ts';
import { catalogue, isErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { z } from 'zod';

/** Timeout of a request, in milliseconds: longer than the 15 s that a call to a cluster with a hung node may take. */
const responseTimeoutMs = 25_000;

export interface DecodedResponse {
  readonly status: number;
  readonly headers: Headers;
  /** Decoded JSON; undefined when there is none. */
  readonly body: unknown;
}

export interface RequestOptions {
  readonly method?: string;
  readonly token?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly json?: unknown;
  /** Sent unchanged. */
  readonly raw?: string | Uint8Array<ArrayBuffer> | ReadableStream;
  /** Timeout for the complete response, in milliseconds. */
  readonly responseTimeoutMs?: number;
}

/** Sends one request. Resolves for every status; rejects only if there was no response. */
export async function request(url: string, options: RequestOptions = {}): Promise<DecodedResponse> {
  const { token, json, raw } = options;
  const body = json === undefined ? raw : JSON.stringify(json);
  const response = await fetch(url, {
    method: options.method ?? (body === undefined ? 'GET' : 'POST'),
    headers: {
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      ...options.headers,
    },
    ...(body === undefined ? {} : { body, duplex: 'half' }),
    redirect: 'manual',
    signal: AbortSignal.timeout(options.responseTimeoutMs ?? responseTimeoutMs),
  });
  const text = await response.text();
  return { status: response.status, headers: response.headers, body: text === '' ? undefined : parseJson(text) };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

const problemSchema = z.object({ code: z.string(), status: z.int(), detail: z.string() });
const graphqlErrorsSchema = z.object({
  errors: z.array(z.object({ message: z.string(), extensions: z.object({ code: z.string() }) })).min(1),
});

/** Code and message of an error in a problem document or a GraphQL response; undefined for any other body. */
export function errorOf({
  body,
}: Pick<DecodedResponse, 'body'>): { readonly code: string; readonly message: string } | undefined {
  const problem = problemSchema.safeParse(body);
  if (problem.success) return { code: problem.data.code, message: problem.data.detail };
  const [error] = graphqlErrorsSchema.safeParse(body).data?.errors ?? [];
  return error === undefined ? undefined : { code: error.extensions.code, message: error.message };
}

/** An error response of the API. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  /** The status of the error's code: the web API sends errors with status 200. */
  readonly status: number;
  readonly code: string;

  constructor(response: DecodedResponse) {
    const error = errorOf(response);
    super(`${response.status} ${error?.code ?? JSON.stringify(response.body)}: ${error?.message ?? ''}`);
    this.code = error?.code ?? '';
    this.status = isErrorCode(this.code) ? catalogue[this.code].status : response.status;
  }
}

export interface Draft {
  readonly topic: string;
  readonly body: string;
  readonly idempotencyKey?: string | undefined;
  readonly acks?: number;
  /** Longest wait for `acks`, in milliseconds. */
  readonly timeoutMs?: number;
  readonly key?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Accepted {
  readonly id: string;
  readonly origin: string;
  readonly seq: number;
  readonly heldBy: number;
}

export interface Message {
  readonly id: string;
  readonly body: string;
  readonly author: string;
  readonly key?: string | null | undefined;
  readonly headers?: Readonly<Record<string, string>> | null | undefined;
}

/** The operations of both public APIs. */
export interface Client {
  /** Throws `ApiError` when the message was not accepted. */
  publish(draft: Draft): Promise<Accepted>;
  /** Undefined when the message does not exist. */
  message(id: string): Promise<Message | undefined>;
}

const acceptedSchema = z.object({ id: z.string(), origin: z.string(), seq: z.int(), heldBy: z.int() });
const messageSchema = z.object({
  id: z.string(),
  body: z.string(),
  author: z.string(),
  key: z.string().nullish(),
  headers: z.record(z.string(), z.string()).nullish(),
});

export class MobileClient implements Client {
  readonly #base: string;
  readonly #token: string;

  constructor(gateway: string, token: string) {
    this.#base = `${gateway}/mobile/v1`;
    this.#token = token;
  }

  async publish({ topic, idempotencyKey, acks = 1, timeoutMs = 5_000, ...message }: Draft): Promise<Accepted> {
    const path = `/topics/${encodeURIComponent(topic)}/messages?acks=${acks}&timeoutMs=${timeoutMs}`;
    const response = await request(`${this.#base}${path}`, {
      token: this.#token,
      json: message,
      headers: idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey },
    });
    if (response.status !== 201 && response.status !== 202) throw new ApiError(response);
    return acceptedSchema.parse(response.body);
  }

  async message(id: string): Promise<Message | undefined> {
    const response = await request(`${this.#base}/messages/${id}`, { token: this.#token });
    if (response.status === 404) return undefined;
    if (response.status !== 200) throw new ApiError(response);
    return messageSchema.parse(response.body);
  }
}

const publishMutation = `mutation ($input: PublishInput!) {
  publish(input: $input) { heldBy message { id origin seq } }
}`;
const publishDataSchema = z.object({
  publish: z.object({ heldBy: z.int(), message: acceptedSchema.omit({ heldBy: true }) }),
});
const messageDataSchema = z.object({ message: messageSchema.nullable() });
const addedSchema = z.object({ data: z.object({ messageAdded: z.object({ message: messageSchema }) }) });

export class WebClient implements Client {
  readonly #url: string;
  readonly #token: string;

  constructor(gateway: string, token: string) {
    this.#url = `${gateway}/web/graphql`;
    this.#token = token;
  }

  async publish(input: Draft): Promise<Accepted> {
    const { publish } = await this.query(publishDataSchema, publishMutation, { input });
    return { ...publish.message, heldBy: publish.heldBy };
  }

  async message(id: string): Promise<Message | undefined> {
    const document = 'query ($id: ID!) { message(id: $id) { id body author key headers } }';
    const { message } = await this.query(messageDataSchema, document, { id });
    return message ?? undefined;
  }

  /** The data of one operation; throws `ApiError` when the response contains an error. */
  async query<Data>(
    schema: z.ZodType<Data>,
    query: string,
    variables: Readonly<Record<string, unknown>> = {},
  ): Promise<Data> {
    const response = await request(this.#url, { token: this.#token, json: { query, variables } });
    if (response.status !== 200 || errorOf(response) !== undefined) throw new ApiError(response);
    return z.object({ data: schema }).parse(response.body).data;
  }

  /** Yields the messages of a topic as they arrive, until `signal` aborts, which throws an error in the reader. */
  async subscribe(topic: string, signal: AbortSignal): Promise<AsyncGenerator<Message, void>> {
    const query = 'subscription ($topic: String!) { messageAdded(topic: $topic) { message { id body author } } }';
    const response = await fetch(this.#url, {
      method: 'POST',
      headers: {
        accept: 'text/event-stream',
        authorization: `Bearer ${this.#token}`,
        'content-type': 'application/json',
      },
      body: JSON.stringify({ query, variables: { topic } }),
      signal,
    });
    if (response.status !== 200 || response.body === null) throw new Error(`no subscription: ${response.status}`);
    return messagesIn(response.body);
  }
}

async function* messagesIn(stream: ReadableStream<Uint8Array>): AsyncGenerator<Message, void> {
  for await (const { event, data } of parseEventStream(stream)) {
    if (event === 'complete') return;
    if (event === 'next') yield addedSchema.parse(JSON.parse(data)).data.messageAdded.message;
  }
}
