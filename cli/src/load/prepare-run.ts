import { Api } from '@grapevine/client/transport/api.ts';
import { TransportError } from '@grapevine/client/transport/json-request.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { errorForUser } from '../calls/gateway-errors.ts';
import { CommandError } from '../command-error.ts';
import type { Activity, ActivityContext } from './activities/activity.ts';
import { allActivities } from './activities/all-activities.ts';
import { Audience } from './activities/audience.ts';
import { codeOf, reasonOf } from './checks/check.ts';
import { type ReadBack, whyUnreadable } from './checks/check-messages.ts';
import { readRoots } from './checks/check-roots.ts';
import { Published } from './checks/published.ts';
import type { Exchange } from './generator/exchange.ts';
import { plannedSeconds } from './generator/generate.ts';
import type { LoadOptions } from './options.ts';
import type { Profile } from './profile.ts';
import type { Machine } from './report/machine.ts';
import { type Mix, requestKinds, scenarios } from './scenarios.ts';
import type { OwnTarget, Target } from './target/target.ts';
import { allowedBase, secondsLeft, signUsers } from './target/tokens.ts';
import { Traffic } from './traffic.ts';
import { weightedChoice } from './weighted-choice.ts';

export interface LoadRun {
  readonly options: Omit<LoadOptions, 'target' | 'pushes' | 'out' | 'dataDir'>;
  readonly profile: Profile;
  /** Required for faults: a temporary cluster. */
  readonly target: Target | OwnTarget;
  readonly machine: Machine;
  readonly random: Random;
  /** Called several times a second with the progress. */
  readonly onProgress: (line: string) => void;
  /** Called with events beside the load, such as faults. */
  readonly onEvent: (line: string) => void;
}

/** A run whose first requests have succeeded. */
export interface PreparedRun extends ActivityContext {
  /** Calls the cluster as its operator. */
  readonly api: Api;
  /** The number of nodes; undefined if the token may not see them. */
  readonly nodes: number | undefined;
  readonly readBack: Omit<ReadBack, 'roots'>;
  readonly activities: readonly Pick<Activity, 'check'>[];
  /** Draws the next request. */
  readonly next: () => Exchange;
}

/** Time that the checks take after the load if they have to wait for the nodes, in seconds. */
const checkSeconds = 120;

/** Starts the activities of a run, which end with `resources`. Throws `CommandError` if the run could not succeed. */
export async function prepareRun(
  run: LoadRun,
  runId: string,
  resources: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<PreparedRun> {
  const { options, profile, target, random, onEvent } = run;
  const { url, tokens, dataDir } = target;
  const given = [...new Set([...(target.userTokens ?? []), ...Object.values(tokens)])];
  const seconds = plannedSeconds(options);
  requireLasting(given, seconds, onEvent);
  const api = new Api({ url, token: tokens.operator });
  const nodes = await countNodes(api);
  const base = allowedBase(target.userTokens ?? [tokens.mobile], `load/${runId}/0`);
  const traffic = new Traffic(profile, runId, base, random);
  if (base !== '') onEvent(`the token is limited to some topics, so the run's own are below ${traffic.prefix}/`);
  const sign = (count: number | undefined) =>
    dataDir === undefined || count === undefined
      ? target.userTokens
      : signUsers(count, { dataDir, example: tokens.operator, patterns: traffic.patterns, seconds });
  const users = await sign(options.users);
  const context: ActivityContext = {
    target,
    traffic,
    queue: profile.queue,
    random,
    signal,
    published: new Published(),
    users: users?.length ?? 1,
    tokenOf: (api, user) => users?.[(user ?? random.below(users.length)) % users.length] ?? tokens[api],
  };

  const mix: Mix = profile.mix ?? scenarios[options.scenario].mix;
  if (profile.queue !== undefined) onEvent(`waiting for a worker of ${profile.queue.name} to take a first job`);
  const started: Activity[] = [];
  for (const kind of allActivities) {
    if (kind.kinds.some((name) => (mix[name] ?? 0) > 0)) started.push(resources.use(await kind.start(context)));
  }
  const requests = started.flatMap(({ requests: own }) =>
    requestKinds.flatMap((kind) => (own[kind] === undefined ? [] : [[own[kind], mix[kind] ?? 0] as const])),
  );
  const choose = weightedChoice(requests, random);
  const { published } = context;
  // Reads back with a user's token if there is one, so that the operator's token needs no scope for the users' topics.
  const reader = new Api({ url, token: target.userTokens?.[0] ?? tokens.mobile });
  const obstacle = await whyUnreadable(reader, published);
  const readBack = { api: reader, published, keyPrefix: traffic.keyPrefix, obstacle };
  const prepared = { ...context, api, nodes, readBack, next: () => choose()() };

  const { subscribers } = options;
  if (obstacle !== undefined) {
    if (subscribers !== undefined) throw new CommandError(`cannot subscribe: ${obstacle}`);
    onEvent(`the stored messages will not be checked: ${obstacle}`);
  }
  if (subscribers === undefined) return { ...prepared, activities: started };
  onEvent(`connecting ${subscribers} subscribers`);
  const listeners = users ?? (await sign(subscribers)) ?? [tokens.web];
  const tokenOf = async (user: number): Promise<string> => listeners[user % listeners.length] ?? '';
  const { topics, keyPrefix } = traffic;
  const audience = await Audience.gather({ url, subscribers, topics, tokenOf, published, keyPrefix }).catch(
    (error: unknown) => {
      throw new CommandError(`cannot subscribe: ${reasonOf(error)}`);
    },
  );
  resources.use(audience);
  return { ...prepared, activities: [{ check: async () => [await audience.check()] }, ...started] };
}

/** Throws if a token expires during the load, and warns if a token may expire during the checks. */
function requireLasting(tokens: readonly string[], seconds: number, warn: (line: string) => void): void {
  const left = Math.floor(secondsLeft(tokens, Date.now()));
  if (left >= seconds + checkSeconds) return;
  const state = `${tokens.length === 1 ? 'the' : 'a'} token ${left > 0 ? `expires in ${left} s` : 'has expired'}`;
  if (left > seconds) {
    warn(`${state}, soon after the load; the checks may not be able to finish`);
    return;
  }
  const hours = Math.ceil((seconds + checkSeconds) / 3_600);
  throw new CommandError(
    `${state}, but the load takes up to ${seconds} s. Use an API key or a token that lasts longer: \`grapevine token --ttl ${hours + 1}h\``,
  );
}

/** Throws if the gateway cannot be reached or does not know the token. */
async function countNodes(api: Api): Promise<number | undefined> {
  try {
    return (await readRoots(api, 0)).nodes.length;
  } catch (error) {
    if (error instanceof TransportError) throw errorForUser(error, api.url);
    if (codeOf(error) === 'UNAUTHENTICATED') throw new CommandError(`${api.url} rejects the token: ${reasonOf(error)}`);
    return undefined;
  }
}
