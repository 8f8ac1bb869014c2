import type { Grapevine } from '@grapevine/client/connect.ts';
import type { OutgoingConfig } from '@grapevine/shared/config/schema.ts';
import { matchesTopic } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { ConfiguredParts } from '../../worker-service/configured-parts.ts';
import { readRecord } from '../route-record.ts';
import { RouteRun, type RouteRunPorts } from '../route-run.ts';
import type { OutgoingReport } from './outgoing-route.ts';
import { groupOf } from './route-groups.ts';

/** The route of one topic. */
export interface TopicRoute extends Stoppable {
  report(): Promise<OutgoingReport>;
}

export interface PatternPorts extends RouteRunPorts {
  readonly grapevine: Pick<Grapevine, 'topics' | 'messages' | 'publish'>;
  /** Returns the names of the work queues. */
  readonly listGroups: (signal: AbortSignal) => Promise<readonly string[]>;
  readonly startRoute: (name: string, config: OutgoingConfig) => TopicRoute;
}

export interface PatternReport {
  readonly name: string;
  readonly direction: 'out';
  readonly state: OutgoingReport['state'];
  readonly reason?: string;
  readonly topics: readonly OutgoingReport[];
}

/** Time between two looks for new topics, in milliseconds. */
const lookMs = 5_000;
/** Maximum number of topics that one route copies. Each topic has a separate connection and separate requests. */
const maxTopics = 100;

/**
 * Copies all topics that match a pattern, including new topics. Each topic has a separate route and work queue,
 * `bridge/NAME/TOPIC`.
 */
export class PatternRoute implements Stoppable {
  readonly name: string;
  readonly #config: OutgoingConfig;
  readonly #ports: PatternPorts;
  readonly #routes: ConfiguredParts<OutgoingConfig, TopicRoute>;
  readonly #run: RouteRun;
  readonly #createdAt = new Date().toISOString();
  /** Where the routes of new topics start; undefined until it is known. */
  #start: string | undefined;

  /** Starts immediately. */
  constructor(name: string, config: OutgoingConfig, ports: PatternPorts) {
    this.name = name;
    this.#config = config;
    this.#ports = ports;
    this.#start = config.start === 'new' ? undefined : config.start;
    this.#routes = new ConfiguredParts('topics', (topic, settings) => ports.startRoute(`${name}/${topic}`, settings));
    this.#run = new RouteRun(name, ports, (run) => this.#look(run));
  }

  async report(): Promise<PatternReport> {
    const topics = await Promise.all(Array.from(this.#routes, (route) => route.report()));
    const parts = [this.#run.state.health, ...topics];
    const worst = parts.find(({ state }) => state === 'failing') ?? parts.find(({ state }) => state === 'starting');
    const { state = 'copying', reason } = worst ?? {};
    return { name: this.name, direction: 'out', state, ...(reason === undefined ? {} : { reason }), topics };
  }

  async stop(): Promise<void> {
    await Promise.all([this.#run.stop(), this.#routes.stop()]);
  }

  /** Starts and stops the routes of topics, then waits until it is time to look again. */
  async #look(run: RouteRun): Promise<void> {
    const { signal } = run;
    this.#start ??= await this.#firstStart();
    const topics = (await this.#ports.grapevine.topics({ signal })).filter((topic) => this.#matches(topic));
    const copied = await this.#choose(topics, signal);
    if (signal.aborted) return;
    const settings = { ...this.#config, start: this.#start };
    await this.#routes.apply(Object.fromEntries(copied.map((topic) => [topic, { ...settings, topics: [topic] }])));
    if (topics.length > maxTopics) throw new Error(`${topics.length} topics match; expected at most ${maxTopics}`);
    run.succeeded();
    await pause(lookMs, signal);
  }

  /**
   * Returns the topics to copy. Topics with a running route come first, and then the topics that were copied before a
   * restart, so that a user who creates many topics cannot displace them.
   */
  async #choose(topics: readonly string[], signal: AbortSignal): Promise<readonly string[]> {
    if (topics.length <= maxTopics) return topics;
    const running = topics.filter((topic) => this.#routes.has(topic));
    if (running.length >= maxTopics) return running;
    const groups = new Set(await this.#ports.listGroups(signal));
    const earlier = topics.filter((topic) => groups.has(groupOf(`${this.name}/${topic}`)));
    return [...new Set([...running, ...earlier, ...topics])].slice(0, maxTopics);
  }

  /**
   * Returns when the route was started for the first time. A topic that is found later may have messages since then.
   */
  async #firstStart(): Promise<string> {
    const { grapevine } = this.#ports;
    const topic = `bridge/${this.name}`;
    const read = () => readRecord<string>(grapevine, topic, 'start');
    if ((await read()) === undefined) {
      await grapevine.publish(topic, this.#createdAt, { key: 'start', idempotencyKey: `${topic} start` });
    }
    return (await read())?.body ?? this.#createdAt;
  }

  /** Patterns do not match the messages of bridges about themselves. */
  #matches(topic: string): boolean {
    if (this.#config.topics.includes(topic)) return true;
    if (isInternalTopic(topic) || topic.startsWith('bridge/')) return false;
    return this.#config.topics.some((pattern) => matchesTopic(pattern, topic));
  }
}
