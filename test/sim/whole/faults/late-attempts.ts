import type { MockTracker } from 'node:test';
import { callOf } from '@grapevine/bff-core/cluster-client/nodes/call.ts';
import { ClusterCalls } from '@grapevine/bff-core/cluster-client/nodes/cluster-calls.ts';
import type { PublishResult } from '@grapevine/shared/contracts/messages/publish.ts';
import type { Operation } from '@grapevine/shared/contracts/operation.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { trueWallMs } from '../../node-clock.ts';
import type { World } from '../world.ts';

type CallArguments = Parameters<ClusterCalls['call']>;

/** The share of calls that arrive again. More would cost CPU time, and find nothing else. */
const share = 0.15;
/** The longest delay in milliseconds. It is several times the age at which messages expire here. */
const maxDelayMs = 180_000;
/** A late attempt must come within the ten minutes of the manual, also after the slowest call. */
const finalMs = 9 * 60_000;

/**
 * Lets calls that have got their final response arrive again, newly signed, as from a gateway that was frozen with an
 * earlier attempt in its socket. It happens in every run, and draws from a sequence of its own.
 */
export class LateAttempts {
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #send = ClusterCalls.prototype.call;
  readonly #open: Promise<void>[] = [];
  readonly #hurry = Promise.withResolvers<void>();
  #hasEnded = false;

  /** Watches the calls of all BFFs until `mock` is restored. */
  constructor(world: World, seed: number, mock: MockTracker) {
    this.#world = world;
    this.#random = new SeededRandom(2 ** 30 + seed);
    const watch = (calls: ClusterCalls, call: CallArguments) => this.#watch(calls, call);
    mock.method(ClusterCalls.prototype, 'call', function (this: ClusterCalls, ...call: CallArguments) {
      return watch(this, call);
    });
  }

  /** Delivers the attempts that are still on their way, and adds no more. */
  async end(): Promise<void> {
    this.#hasEnded = true;
    this.#hurry.resolve();
    await Promise.all(this.#open);
  }

  #watch(calls: ClusterCalls, call: CallArguments): ReturnType<ClusterCalls['call']> {
    const startedMs = this.#world.time.nowMs;
    const response = this.#send.apply(calls, call);
    if (this.#hasEnded || !isFinal(call) || this.#random.float() >= share) return response;
    const repeat = async (first: readonly PublishResult[]): Promise<void> => {
      await Promise.race([this.#world.time.sleep(maxDelayMs * this.#random.float()), this.#hurry.promise]);
      if (this.#isPromised(first, startedMs)) await this.#repeat(calls, call, first);
    };
    const afterError = (error: unknown) =>
      error instanceof GrapevineError && error.code === 'KEY_CHANGED' ? repeat([]) : undefined;
    this.#open.push(response.then(({ body }) => repeat(resultsIn(body)), afterError));
    return response;
  }

  /** "A node knows the key only if it has had the message itself." */
  #isPromised(first: readonly PublishResult[], startedMs: number): boolean {
    const { nodes, excuses, time } = this.#world;
    const isKnown = ({ origin, seq, heldBy }: PublishResult): boolean =>
      !excuses.mayBeLost({ origin, seq, heldBy, startedMs }) && nodes.every(({ disk }) => disk.hasCopied(origin, seq));
    // "The ten minutes count from the message's time."
    const isRecent = ({ hlc }: PublishResult): boolean => trueWallMs(time.nowMs) - hlcHexMs(hlc) < finalMs;
    // Refusals hold "unless the clocks of most nodes jump ahead".
    if (first.length === 0 && nodes.length === 1 && excuses.had('wrong clock', startedMs)) return false;
    return time.nowMs - startedMs < finalMs && first.every(isKnown) && first.every(isRecent);
  }

  async #repeat(calls: ClusterCalls, call: CallArguments, first: readonly PublishResult[]): Promise<void> {
    const { story, time } = this.#world;
    const [{ identity }, name, request, options] = call;
    const startedMs = time.nowMs;
    const what = `late attempt of ${name} ${JSON.stringify(request).slice(0, 200)}`;
    story.note('call', what);
    try {
      const { body } = await this.#send.call(calls, { identity }, name, request, options);
      const isStoredAgain = first.length > 0 && resultsIn(body).some(({ duplicate }) => !duplicate);
      const isRight = !isStoredAgain || !this.#isPromised(first, startedMs);
      story.expect(isRight, 'a success is final', `a ${what} was stored again`, what);
    } catch (error) {
      // No caller waits for its response.
      if (!(error instanceof GrapevineError)) throw error;
    }
  }
}

/**
 * Whether it is a write that can have had an earlier attempt, and whose response the manual calls final. Changes of
 * settings, and what operators ask of one node, have no idempotency keys.
 */
function isFinal([, name, request]: CallArguments): boolean {
  const operation: Operation = operations[name];
  if (operation.method === 'GET' || operation.onlyReads === true) return false;
  return operation.overwrites !== true && operation.node !== 'named' && callOf(name, request).repeatable;
}

/** The messages that a response names as stored. */
function resultsIn(body: unknown): PublishResult[] {
  const { result, results = [result] } = (body ?? {}) as { result?: unknown; results?: unknown[] };
  return results.filter((one): one is PublishResult => typeof one === 'object' && one !== null && 'duplicate' in one);
}
