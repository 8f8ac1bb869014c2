/** Readers that page forward through a topic, each with one of the public APIs. */
import assert from 'node:assert/strict';
import { z } from 'zod';
import { type DecodedResponse, request } from '../../clients.ts';

/** Identity and id of one request; the id shows which node responded. */
export type Headers = (requestId: string) => Record<string, string>;

interface ReadPage {
  readonly ids: readonly string[];
  /** Whether more messages are available now. */
  readonly more: boolean;
  /** Where to continue; undefined while the topic has no messages. */
  readonly place: string | undefined;
}

/** Fewer than are published in a round, so that pages end among messages that are still spreading. */
const pageSize = 5;

export abstract class TopicReader {
  abstract readonly name: string;
  /** Ids in the order in which they were read. */
  readonly ids: string[] = [];
  #place: string | undefined;
  #pages = 0;

  /** Reads one page. `bar` gets the request's id before it is sent, `answered` after the response. */
  async readPage(bar: (requestId: string) => void, answered: (requestId: string) => void): Promise<boolean> {
    const requestId = `${this.name}-${this.#pages++}`;
    bar(requestId);
    const { ids, more, place } = await this.page(this.#place, requestId);
    answered(requestId);
    this.ids.push(...ids);
    this.#place = place ?? this.#place;
    return more;
  }

  protected abstract page(after: string | undefined, requestId: string): Promise<ReadPage>;
}

const connectionSchema = z.object({
  data: z.object({
    messages: z.object({
      edges: z.array(z.object({ cursor: z.string(), node: z.object({ id: z.string() }) })),
      pageInfo: z.object({ hasNextPage: z.boolean(), endCursor: z.string().nullable() }),
    }),
  }),
});

export class WebReader extends TopicReader {
  readonly name = 'web';
  readonly #url: string;
  readonly #topic: string;
  readonly #headers: Headers;

  constructor(url: string, topic: string, headers: Headers) {
    super();
    this.#url = `${url}/web/graphql`;
    this.#topic = topic;
    this.#headers = headers;
  }

  protected async page(after: string | undefined, requestId: string): Promise<ReadPage> {
    const query = `query ($topic: String!, $first: Int, $after: String) {
      messages(topic: $topic, first: $first, after: $after) {
        edges { cursor node { id } } pageInfo { hasNextPage endCursor } } }`;
    const variables = { topic: this.#topic, first: pageSize, after };
    const response = await request(this.#url, { json: { query, variables }, headers: this.#headers(requestId) });
    const { edges, pageInfo } = connectionSchema.parse(bodyOf(response)).data.messages;
    if (edges.length > 0) assert.equal(pageInfo.endCursor, edges.at(-1)?.cursor);
    return {
      ids: edges.map(({ node }) => node.id),
      more: pageInfo.hasNextPage,
      place: pageInfo.endCursor ?? undefined,
    };
  }
}

const mobilePageSchema = z.object({
  items: z.array(z.object({ id: z.string() })),
  next: z.string().nullable(),
  resume: z.string().optional(),
});

export class MobileReader extends TopicReader {
  readonly name = 'mobile';
  readonly #url: string;
  readonly #headers: Headers;

  constructor(url: string, topic: string, headers: Headers) {
    super();
    this.#url = `${url}/mobile/v1/topics/${encodeURIComponent(topic)}/messages?limit=${pageSize}`;
    this.#headers = headers;
  }

  protected async page(after: string | undefined, requestId: string): Promise<ReadPage> {
    const place = after === undefined ? '' : `&after=${after}`;
    const response = await request(`${this.#url}${place}`, { headers: this.#headers(requestId) });
    const { items, next, resume } = mobilePageSchema.parse(bodyOf(response));
    return { ids: items.map(({ id }) => id), more: next !== null, place: next ?? resume };
  }
}

function bodyOf({ status, body }: DecodedResponse): unknown {
  assert.equal(status, 200, JSON.stringify(body));
  return body;
}
