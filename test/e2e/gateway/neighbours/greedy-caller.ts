/** The caller who takes all that it may. */
import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { catalogue, isErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { until } from '../../../fixtures/until.ts';
import type { Reply } from '../../messaging/ways/way.ts';
import { argumentsWith, CallValues, type Sizes } from './arguments.ts';
import { findBound } from './bound.ts';
import { callers, type Load } from './cases.ts';
import { GatewayClient } from './gateway-client.ts';
import { Scene } from './scene.ts';
import type { Site } from './site.ts';

/** The code of a call that has got no response yet. */
export const waiting = 'waiting';

/** The default rate of a principal is 500 a second. */
const intervalMs = 2;
/** Calls that stay open: more than the 256 that an end user may have. */
export const fewOpenCalls = 300;
/** A service has no limit of open calls, so it can use its whole burst for them. */
export const manyOpenCalls = 1_000;
/** Calls that end by themselves. More would only repeat the same load. */
const shortCalls = 32;
/** Milliseconds for which a case waits for the responses to such calls. */
const shortCallMs = 3_000;
/** Bytes in the requests and responses of a case, so that hundreds of cases take minutes. */
const maxBytes = 16 * 1024 * 1024;
/** Milliseconds for which a bulk load repeats its calls. A backlog needs time to grow beyond a timeout. */
const bulkMs = 20_000;
/** Bytes that an import has in progress. The manual promises nothing beyond about 10 MB ("Busy nodes"). */
const maxImportBytes = 8 * 1024 * 1024;
/** Milliseconds after which a trial can count as waiting. */
const trialMs = 200;
/** Raised first, because the largest arguments would use up the cost limit of a query. */
const aliases = { path: 'aliases', ceiling: 100 };

/** The largest call that the API accepts. */
export interface Plan {
  readonly sizes: Sizes;
  /** The arguments that are refused in every size: texts with a syntax, and alternatives to earlier ones. */
  readonly leftOut: readonly string[];
  /** Whether the calls wait, or are streams. */
  readonly staysOpen: boolean;
  /** The calls of a burst, or the concurrent calls of a bulk load. */
  readonly calls: number;
}

export class GreedyCaller implements Disposable {
  readonly #site: Site;
  readonly #load: Load;
  readonly #client: GatewayClient;
  readonly #ended = new AbortController();
  readonly #codes: string[] = [];

  constructor(site: Site, load: Load) {
    this.#site = site;
    this.#load = load;
    this.#client = new GatewayClient(site.cluster.gateway);
    setMaxListeners(0, this.#ended.signal);
  }

  /** By code, the number of calls of the load. */
  get outcomes(): ReadonlyMap<string, number> {
    return new Map(Array.from(Map.groupBy(this.#codes, String), ([code, calls]) => [code, calls.length]));
  }

  /**
   * Raises one argument after another as far as the API accepts it. Returns undefined if the scopes of the caller do
   * not cover the operation. `bounds` keeps the last bound of each name, where the next search begins.
   */
  async plan(bounds: Map<string, number>, openCallsOfService: number): Promise<Plan | undefined> {
    const { operation, caller, extreme, isAliased, bulk } = this.#load;
    if ((await this.#trial(new Scene(this.#site), new Map())).code === 'FORBIDDEN') return undefined;
    const scene = await Scene.prepare(this.#site, operation);
    const sizes = new Map<string, number>();
    const leftOut: string[] = [];
    const raised = [...(isAliased === true ? [aliases] : []), ...argumentsWith(extreme, operation.fields)];
    for (const { path, ceiling } of raised) {
      const trial = async (size: number): Promise<string | undefined> => {
        const { code, text } = await this.#trial(scene, new Map([...sizes, [path, size]]));
        // A number can also name something, such as the size of a log.
        const isBeyond = code === 'NOT_FOUND' && (await this.#trial(scene, sizes)).code !== code;
        return isMalformed(code) || isBeyond ? text : undefined;
      };
      const similar = `${extreme} ${path.replace(/.*\.(?=\w)/, '')}`;
      const bound = await findBound(ceiling, trial, bounds.get(similar));
      bounds.set(similar, bound);
      if (bound === 0) leftOut.push(path);
      else sizes.set(path, bound);
    }
    const { code, text } = await this.#trial(scene, sizes, scene.subject);
    const requestBytes = JSON.stringify(new CallValues(scene, sizes).of(operation.fields)).length;
    if (bulk !== undefined) {
      const calls = Math.min(shortCalls, Math.floor(maxImportBytes / requestBytes));
      return { sizes, leftOut, staysOpen: false, calls };
    }
    const bytes = text.length + requestBytes;
    const staysOpen = operation.isStream || code === waiting;
    const openCalls = caller === 'service' ? openCallsOfService : fewOpenCalls;
    const calls = Math.min(staysOpen ? openCalls : shortCalls, Math.ceil(maxBytes / bytes));
    return { sizes, leftOut, staysOpen, calls };
  }

  /**
   * Sends the calls at the permitted rate, without awaiting earlier ones. In a bulk load, each call that ends is
   * followed by another. Disposing the caller ends all.
   */
  async send(scene: Scene, { sizes, staysOpen, calls }: Plan): Promise<void> {
    const { operation, caller, bulk } = this.#load;
    const token = await this.#site.tokenOf(scene.subject, callers[caller]);
    const values = new CallValues(scene, sizes);
    const { signal } = this.#ended;
    const endMs = performance.now() + bulkMs;
    const hasMore = (): boolean => (bulk === undefined ? this.#codes.length < calls : performance.now() < endMs);
    let inProgress = 0;
    while (hasMore() && !signal.aborted) {
      if (inProgress < calls) {
        inProgress++;
        const index = this.#codes.push(waiting) - 1;
        const call = { token, values: values.of(operation.fields), signal };
        void this.#client.call(operation.api, operation.entry, call).then(({ code }) => {
          this.#codes[index] = code;
          inProgress--;
        });
      }
      await delay(intervalMs);
    }
    // Whatever still waits after that is judged as a call that stays open.
    if (!staysOpen) await until('all calls end', () => !this.#codes.includes(waiting), shortCallMs).catch(() => {});
  }

  [Symbol.dispose](): void {
    this.#ended.abort();
    this.#client[Symbol.dispose]();
  }

  /**
   * Makes one call, by default as a new principal, so that no quota hides a refusal. The call counts as waiting once
   * several later calls have overtaken it, however busy the machine is.
   */
  async #trial(scene: Scene, sizes: Sizes, subject: string = randomUUID()): Promise<Reply> {
    const { api, entry, fields } = this.#load.operation;
    using calls = new DisposableStack();
    // A refusal can close the connection.
    const client = calls.use(new GatewayClient(this.#site.cluster.gateway));
    const { signal } = calls.adopt(new AbortController(), (one) => one.abort());
    const token = await this.#site.tokenOf(subject, callers[this.#load.caller]);
    const overtaken = async (): Promise<Reply> => {
      await delay(trialMs);
      for (let i = 0; i < 5 && !signal.aborted; i++) await this.#site.prepare('REST', 'listTopics', { limit: 1 });
      return { code: waiting, text: '' };
    };
    const values = new CallValues(scene, sizes).of(fields);
    return await Promise.race([client.call(api, entry, { token, values, signal }), overtaken()]);
  }
}

/** Whether a call was refused for its form or size. A request that is far too large can lose its connection instead. */
function isMalformed(code: string): boolean {
  if (code === 'ok' || code === waiting) return false;
  return !isErrorCode(code) || [400, 413, 431].includes(catalogue[code].status);
}
