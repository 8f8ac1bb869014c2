/** A cluster, every way to reach it, and the calls of the matrix. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { allWays } from '../../messaging/ways/all-ways.ts';
import { closeIdleConnectionsSoon } from '../../messaging/ways/idle-connections.ts';
import { startOwnBff } from '../../messaging/ways/own-bff.ts';
import type { Entry, Reply, Values, Way } from '../../messaging/ways/way.ts';
import { type NodeApi, nodeApis } from '../../node-api.ts';
import { tokenOf } from '../revocation/credentials.ts';
import { type CallerKind, lobby, scopesOf } from './callers.ts';
import type { Row, Scene } from './row.ts';

/** One entry of one way, such as the field `publish` of GraphQL by SSE. */
export interface Column {
  readonly name: string;
  readonly way: Way;
  readonly entry: Entry;
}

export interface NamedScene extends Scene {
  readonly name: string;
  readonly subject: string;
}

/** The rates of the gateway and of signals have tests of their own. Here they would only refuse a quick run. */
const highRate = { perSecond: 100_000, burst: 100_000 };
/** Milliseconds after which a call counts as hanging, on a very busy machine. */
const callMs = 120_000;

export class Matrix {
  readonly ways: readonly Way[];
  readonly node: NodeApi;
  readonly #cluster: Cluster;
  readonly #operator: Grapevine;
  readonly #origin: string;
  /** By principal and scopes. */
  readonly #tokens = new Map<string, Promise<string>>();
  #scenes = 0;

  private constructor(cluster: Cluster, ways: readonly Way[], operator: Grapevine, node: NodeApi, origin: string) {
    this.#cluster = cluster;
    this.ways = ways;
    this.#operator = operator;
    this.node = node;
    this.#origin = origin;
  }

  /** Starts one node, so that every read sees all earlier writes. `resources` stops it. */
  static async start(resources: AsyncDisposableStack, settings: object = {}): Promise<Matrix> {
    closeIdleConnectionsSoon(resources);
    const { path } = resources.use(await temporaryFolder());
    const config = join(path, 'grapevine.yaml');
    const gateway = { ...(await startOwnBff(resources)), rateLimit: { principal: highRate, address: highRate } };
    await writeFile(config, JSON.stringify({ gateway, presence: { maxPerSecond: 10_000 }, ...settings }));
    const options = { dataDir: join(path, 'data'), single: true, nodes: 1, config };
    const cluster = resources.adopt(await startCluster(options), stopCluster);
    const operator = connect({ url: cluster.gateway, token: cluster.tokens.operator });
    resources.defer(() => operator.close());
    await operator.publish(lobby, 'first');
    const [node = assert.fail()] = nodeApis(cluster);
    const [{ origin } = assert.fail()] = await node.members();
    return new Matrix(cluster, await allWays(resources, cluster), operator, node, origin);
  }

  columnsOf({ entries }: Row): Column[] {
    return this.ways.flatMap((way) =>
      (entries[way.api]?.split(', ') ?? []).flatMap((name) => {
        const entry = way.entries.get(name);
        return entry === undefined ? [] : [{ name: `${way.name}: ${name}`, way, entry }];
      }),
    );
  }

  /** The secret of the scene has at least `secretLength` characters. */
  async scene(row: Row, subject = `user-${randomUUID()}`, secretLength = 0): Promise<NamedScene> {
    const name = `acme:${++this.#scenes}-`;
    const secret = randomUUID().padEnd(secretLength, '.');
    const call = <Response>(entry: string, values: Values, author = 'operator'): Promise<Response> =>
      this.#callAsOperator(entry, values, author);
    const stage = { name, subject, secret, origin: this.#origin, operator: this.#operator, call };
    return { ...(await row.prepare(stage)), name, subject };
  }

  /** Makes a call. If it is a stream, it stays open until `calls` is disposed. */
  async call(calls: DisposableStack, { entry }: Column, kind: CallerKind, scene: NamedScene): Promise<Reply> {
    const ended = calls.adopt(new AbortController(), (one) => one.abort());
    const token = await this.#tokenOf(scene.subject, scopesOf(kind, scene.name));
    if (ended.signal.aborted) return { code: 'ended', text: '' };
    const hanging = Promise.withResolvers<Reply>();
    const timer = setTimeout(() => hanging.resolve({ code: 'hangs', text: '' }), callMs);
    const reply = entry({ token, values: scene.values, until: scene.until, signal: ended.signal });
    calls.defer(() => clearTimeout(timer));
    const failed = (error: unknown): Reply => ({ code: String(error), text: '' });
    return Promise.race([reply.catch(failed), hanging.promise]);
  }

  /** Returns the names of the limits for which BFFs report that they have held back a principal. */
  async limitsReachedBy(subject: string): Promise<string[]> {
    const bffs = (await this.#cluster.readFile()).processes.filter(({ name }) => name.startsWith('bff-'));
    const texts = await Promise.all(bffs.map(async ({ http }) => (await fetch(`${http}/metrics`)).text()));
    const lines = texts.flatMap((text) => text.split('\n')).filter((line) => line.includes(`principal="${subject}"`));
    return lines.flatMap((line) => /limit="([^"]+)"/.exec(line)?.[1] ?? []);
  }

  async #callAsOperator<Response>(name: string, values: Values, subject: string): Promise<Response> {
    const [api, entryName = ''] = name.split(' ');
    const entry = this.ways.find((way) => way.api === api)?.entries.get(entryName) ?? assert.fail(name);
    const token = await this.#tokenOf(subject, scopesOf('operator', ''));
    const { code, text } = await entry({ token, values, signal: AbortSignal.timeout(callMs) });
    assert.equal(code, 'ok', `${name}: ${code} ${text}`);
    const response = JSON.parse(text);
    return api === 'GraphQL' ? response.data : response;
  }

  #tokenOf(subject: string, scopes: readonly string[]): Promise<string> {
    const scope = scopes.join(' ');
    return this.#tokens.getOrInsertComputed(`${subject} ${scope}`, () =>
      tokenOf(this.#cluster.dataDir, subject, { scope }),
    );
  }
}

/** Runs `task` for all items, `width` at a time, and returns what they have returned. */
export async function forEachOf<Item>(
  items: readonly Item[],
  width: number,
  task: (item: Item) => Promise<readonly string[]>,
): Promise<string[]> {
  const waiting = items.values();
  const results: string[] = [];
  const work = async (): Promise<void> => {
    for (const item of waiting) results.push(...(await task(item)));
  };
  await Promise.all(Array.from({ length: width }, work));
  return results.sort();
}
