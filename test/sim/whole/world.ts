import type { Caller } from '@grapevine/shared/bff/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/shared/bff/cluster-client/cluster-client.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { startBff } from './machine/bff-host.ts';
import { NodeHost } from './machine/node-host.ts';
import { Surroundings } from './machine/surroundings.ts';
import { Excuses } from './model/excuses.ts';
import { configOf, drawSetting, nodeNames, type Setting } from './setting.ts';

/** The errors by which the APIs say that a call has no certain outcome yet, and may be repeated. */
const passing =
  /^(UNAVAILABLE|UPSTREAM_\w+|NO_QUORUM|NOT_YET|OVERLOADED|OUTCOME_UNKNOWN|DISK_\w+|ARCHIVE_UNAVAILABLE)$/;

export const service: Caller = { identity: { subject: 'app', scopes } };

/** A cluster of real nodes and BFFs' clients, on simulated machines. */
export class World extends Surroundings {
  readonly setting: Setting = drawSetting(this.random);
  readonly nodes = nodeNames(this.setting).map((name) => new NodeHost(configOf(name, this.setting), this));
  /**
   * The only node that may lose data, or get a wrong clock or rule: the manual promises that one such node does no
   * harm. A sole voter is never that one.
   */
  readonly suspect = this.pick(this.nodes.length === 2 ? this.nodes.slice(1) : this.nodes);
  readonly excuses = new Excuses(this.time, this.suspect, this.nodes);
  /** One shares the clock and the network of the suspect. */
  readonly bffs = [{ name: 'edge', clockAheadMs: 0 }, this.suspect].map((host) => this.#startBff(host));
  /** No fault of the network reaches this one. */
  readonly operator = this.#startBff({ name: 'operator', clockAheadMs: 0 });
  /** False once callers should begin nothing new. */
  isBusy = true;

  pick<Item>(items: readonly Item[]): Item {
    const item = items[this.random.below(items.length)];
    if (item === undefined) throw new RangeError('Expected something to pick from.');
    return item;
  }

  /** Repeats `act` while the run is busy, with pauses of `everyMs` on average. */
  async repeat(everyMs: number, act: () => Promise<unknown>): Promise<void> {
    while (this.isBusy) {
      await this.time.sleep(2 * everyMs * this.random.float());
      await act();
    }
  }

  /**
   * Makes a call at some BFF. Returns its result, or the code of its error: one of `expected`, or `failed` for one that
   * may pass. Any other error breaks a promise.
   */
  async call<Result, const Code extends string = never>(
    what: string,
    send: (bff: ClusterClient) => Promise<Result>,
    expected: readonly Code[] = [],
    bff = this.pick(this.bffs),
  ): Promise<Result | Code | 'failed'> {
    const startedMs = this.time.nowMs;
    try {
      return await send(bff);
    } catch (error) {
      // The caller has given up.
      if (error instanceof DOMException && error.name === 'TimeoutError') return 'failed';
      if (!(error instanceof GrapevineError)) throw error;
      this.story.note('call', `${what}: ${error.code} (${error.message})`);
      const code = expected.find((one) => one === error.code);
      const isAllowed =
        code !== undefined || passing.test(error.code) || this.excuses.allowsError(error.code, startedMs);
      this.story.expect(isAllowed, 'calls fail only as the manual says', `${what}: ${error.code}`, what);
      return code ?? 'failed';
    }
  }

  #startBff(host: Parameters<typeof startBff>[0]): ClusterClient {
    return startBff(host, nodeNames(this.setting), this);
  }
}
