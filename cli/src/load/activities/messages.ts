import { topicPathSegment } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { z } from 'zod';
import type { Check } from '../checks/check.ts';
import type { Exchange } from '../generator/exchange.ts';
import { requestKinds } from '../scenarios.ts';
import type { Activity, ActivityContext, ActivityKind } from './activity.ts';
import { sendFirst } from './first-requests.ts';
import { mobilePublish, mobileRead, webRequest } from './requests.ts';

/** Least number of simulated phones, each of which syncs from its last position. Every user has a phone. */
const fewestPhones = 64;
/** Number of recent messages from which single reads choose. */
const recentCount = 256;
const pageSize = 20;

const publishMutation =
  'mutation ($input: PublishInput!) { publish(input: $input) { heldBy message { id } consistencyToken } }';
const pageQuery = `query ($topic: String!) { messages(topic: $topic, last: ${pageSize}) { totalCount edges { cursor node { id author body createdAt } } } }`;
const topicsQuery = '{ topics(first: 20) { edges { node { name count } } } }';
const messageQuery = 'query ($id: ID!) { message(id: $id) { id topic author body headers createdAt } }';

const publishedSchema = z.object({ data: z.object({ publish: z.object({ message: z.object({ id: z.string() }) }) }) });
const syncedSchema = z.object({ token: z.string() });

/** Browsers and phones that publish and read. */
export const messages: ActivityKind = {
  kinds: requestKinds.filter((kind) => /^(web|mobile) /.test(kind)),
  async start(context) {
    const activity = new Messages(context);
    await sendFirst(context.target.url, activity.first());
    return activity;
  },
};

class Messages implements Activity {
  readonly #context: ActivityContext;
  readonly #phones = new Map<number, { readonly topic: string; since?: string }>();
  readonly #recent: string[] = [];
  #acknowledged = 0;

  constructor(context: ActivityContext) {
    this.#context = context;
  }

  readonly requests = {
    'web page': () => webRequest('web page', this.#context.tokenOf('web'), pageQuery, { topic: this.#topic() }),
    'web topics': () => webRequest('web topics', this.#context.tokenOf('web'), topicsQuery, {}),
    'web message': () => webRequest('web message', this.#context.tokenOf('web'), messageQuery, { id: this.#someId() }),
    'web publish': () => this.#publishOnWeb(this.#topic()),
    'mobile page': () => {
      const path = `/topics/${topicPathSegment(this.#topic())}/messages?before=end&limit=${pageSize}`;
      return mobileRead('mobile page', this.#context.tokenOf('mobile'), path);
    },
    'mobile message': () =>
      mobileRead('mobile message', this.#context.tokenOf('mobile'), `/messages/${this.#someId()}`),
    'mobile sync': () => this.#sync(),
    'mobile publish': () => this.#publishOnMobile(this.#topic()),
  };

  /** Publishes a small message to each topic, so that no read finds an empty topic. */
  first(): Map<string, Exchange> {
    return new Map(this.#context.traffic.topics.map((topic) => [topic, this.#publishOnMobile(topic, 0)]));
  }

  /** Nothing to check here, because the run reads back the messages of all activities together. */
  async check(): Promise<Check[]> {
    return [];
  }

  async [Symbol.asyncDispose](): Promise<void> {}

  #topic(): string {
    return this.#context.traffic.topic();
  }

  #someId(): string {
    return this.#recent[this.#context.random.below(this.#recent.length)] ?? '';
  }

  #acknowledge(topic: string, idempotencyKey: string, id: string): void {
    this.#context.published.acknowledge(topic, idempotencyKey, id);
    this.#recent[this.#acknowledged++ % recentCount] = id;
  }

  #publishOnWeb(topic: string): Exchange {
    const input = { topic, ...this.#context.traffic.message() };
    const { idempotencyKey } = input;
    return webRequest('web publish', this.#context.tokenOf('web'), publishMutation, { input }, (response) =>
      this.#acknowledge(topic, idempotencyKey, publishedSchema.parse(response).data.publish.message.id),
    );
  }

  #publishOnMobile(topic: string, bytes?: number): Exchange {
    const message = this.#context.traffic.message(bytes);
    const { idempotencyKey } = message;
    return mobilePublish('mobile publish', this.#context.tokenOf('mobile'), topic, message, (id) =>
      this.#acknowledge(topic, idempotencyKey, id),
    );
  }

  #sync(): Exchange {
    const { random, users, tokenOf } = this.#context;
    const number = random.below(Math.max(fewestPhones, users));
    const phone = this.#phones.getOrInsertComputed(number, () => ({ topic: this.#topic() }));
    const from = phone.since === undefined ? '' : `&since=${phone.since}`;
    const path = `/sync?topics=${encodeURIComponent(phone.topic)}&limit=${pageSize}${from}`;
    return mobileRead('mobile sync', tokenOf('mobile', number), path, (response) => {
      phone.since = syncedSchema.parse(response).token;
    });
  }
}
