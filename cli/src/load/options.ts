import type { DataDirOptions } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import { exitCodes } from '../exit-codes.ts';
import { parseDuration } from '../terminal/duration.ts';
import { type Scenario, type ScenarioName, scenarioNames, scenarios } from './scenarios.ts';

/** Above these limits a run would measure the generator, which is one process. */
export const highest = { rate: 20_000, connections: 1_000, subscribers: 10_000, users: 10_000 } as const;
const maxSeconds = 24 * 3_600;
/** With this limit, even a ramp with the most steps is shorter than the longest allowed run. */
const maxStepSeconds = 1_800;
const longestLatencyMs = 600_000;

export const faultKinds = ['kill', 'stop', 'drop'] as const;
export type FaultKind = (typeof faultKinds)[number];

type TextFlag =
  | 'scenario'
  | 'profile'
  | 'rate'
  | 'connections'
  | 'subscribers'
  | 'users'
  | 'userTokens'
  | 'duration'
  | 'chaos'
  | 'target'
  | 'url'
  | 'token'
  | 'maxP99'
  | 'maxErrorRate'
  | 'out';

/** The options as they were typed. */
export interface LoadFlags extends DataDirOptions, Readonly<Partial<Record<TextFlag, string>>> {
  readonly ramp?: string | true;
  readonly push?: boolean;
}

export type Loop =
  | { readonly kind: 'open'; readonly rate: number }
  | { readonly kind: 'closed'; readonly connections: number }
  | { readonly kind: 'ramp'; readonly rate: number; readonly highestRate: number };

/** A gateway, with a token, a file of user tokens, or both. */
export interface RemoteOptions {
  readonly url: string;
  readonly token: string | undefined;
  readonly userTokens: string | undefined;
}

export interface LoadOptions extends DataDirOptions {
  readonly scenario: ScenarioName;
  readonly profile: string | undefined;
  readonly loop: Loop;
  /** Absent unless the scenario is `live`. */
  readonly subscribers?: number;
  /** End users for which the run signs tokens. */
  readonly users: number | undefined;
  /** The duration of the load; in a ramp, of each step. */
  readonly seconds: number;
  readonly chaos: readonly FaultKind[];
  readonly pushes: boolean;
  readonly target: RemoteOptions | undefined;
  readonly maxP99Ms: number | undefined;
  readonly maxErrorRate: number;
  readonly out: string | undefined;
}

/** Throws a `CommandError` that names the invalid option. */
export function readOptions(flags: LoadFlags, environment: Readonly<Record<string, string | undefined>>): LoadOptions {
  const name = oneOf('scenario', flags.scenario ?? 'mixed', scenarioNames);
  const scenario: Scenario = scenarios[name];
  if (flags.subscribers !== undefined && name !== 'live') throw wrongUsage('--subscribers needs --scenario live.');
  const loop = loopOf(flags, scenario);
  return {
    scenario: name,
    profile: flags.profile,
    ...(name === 'live' && {
      subscribers: wholeNumber('subscribers', flags.subscribers ?? '1000', highest.subscribers),
    }),
    users: flags.users === undefined ? undefined : wholeNumber('users', flags.users, highest.users),
    loop,
    seconds:
      loop.kind === 'ramp'
        ? duration(flags.duration ?? '10s', maxStepSeconds, '30m for a step of --ramp')
        : duration(flags.duration ?? scenario.duration ?? '30s', maxSeconds, '24h'),
    chaos: flags.chaos?.split(',').map((kind) => oneOf('chaos', kind, faultKinds)) ?? [],
    pushes: flags.push ?? true,
    target: remoteOf(flags, environment['GRAPEVINE_TOKEN']),
    maxP99Ms: flags.maxP99 === undefined ? undefined : number('max-p99', flags.maxP99, 0, longestLatencyMs),
    maxErrorRate: number('max-error-rate', flags.maxErrorRate ?? '0.01', 0, 1),
    out: flags.out,
    ...(flags.dataDir !== undefined && { dataDir: flags.dataDir }),
  };
}

function loopOf({ rate, connections, ramp, maxP99 }: LoadFlags, scenario: Scenario): Loop {
  if (connections !== undefined) {
    if (rate !== undefined) throw wrongUsage('Found --rate and --connections, expected one of them.');
    if (ramp !== undefined) throw wrongUsage('Found --ramp and --connections, expected one of them.');
    return { kind: 'closed', connections: wholeNumber('connections', connections, highest.connections) };
  }
  const given = rate === undefined ? scenario.rate : number('rate', rate, 1, highest.rate);
  if (ramp === undefined) return { kind: 'open', rate: given ?? 200 };
  if (maxP99 === undefined) throw wrongUsage('--ramp needs a latency goal, such as --max-p99 100.');
  const highestRate = ramp === true ? highest.rate : number('ramp', ramp, rate ? Number(rate) : 1, highest.rate);
  return { kind: 'ramp', rate: Math.min(given ?? 50, highestRate), highestRate };
}

function remoteOf(flags: LoadFlags, environmentToken: string | undefined): RemoteOptions | undefined {
  const { userTokens, url: alias, target: text = alias } = flags;
  if (text === undefined) {
    if (flags.token !== undefined) {
      throw wrongUsage('--token needs --target: the tokens of a local cluster are found automatically.');
    }
    if (userTokens !== undefined) throw wrongUsage('--user-tokens needs --target; for a local cluster, use --users.');
    return undefined;
  }
  if (flags.chaos !== undefined) {
    throw wrongUsage('Found --chaos and --target, expected one: faults are caused only in a temporary cluster.');
  }
  if (flags.push === false) {
    throw wrongUsage('Found --no-push and --target, expected one: in your own cluster, set node.gossip.push.');
  }
  if (flags.users !== undefined) {
    throw wrongUsage(
      '--users signs tokens only for a local cluster. With --target, pass them with --user-tokens FILE.',
    );
  }
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`) {
    throw wrongUsage(`--target: found ${JSON.stringify(text)}, expected a gateway such as http://127.0.0.1:8080.`);
  }
  const token = (flags.token ?? environmentToken)?.trim() || undefined;
  if (token === undefined && userTokens === undefined) {
    throw wrongUsage('--target needs --token, a token in GRAPEVINE_TOKEN, or --user-tokens.');
  }
  if (token !== undefined && !isToken(token)) {
    throw wrongUsage('The token contains a space, a line break or a character outside ASCII; copy it again.');
  }
  return { url: url.origin, token, userTokens };
}

/** Whether `text` can follow `Bearer` in a header. */
export function isToken(text: string): boolean {
  return /^[!-~]+$/.test(text);
}

function duration(text: string, mostSeconds: number, most: string): number {
  const expected = `--duration: found ${JSON.stringify(text)}, expected a duration such as 90s or 10m, up to ${most}.`;
  try {
    const seconds = parseDuration(text);
    if (seconds <= mostSeconds) return seconds;
  } catch (cause) {
    throw new CommandError(expected, exitCodes.usage, { cause });
  }
  throw wrongUsage(expected);
}

function oneOf<Word extends string>(name: string, text: string, words: readonly Word[]): Word {
  const word = words.find((one) => one === text);
  if (word !== undefined) return word;
  throw wrongUsage(`--${name}: found ${JSON.stringify(text)}, expected ${words.join(', ')}.`);
}

function wholeNumber(name: string, text: string, most: number): number {
  const value = number(name, text, 1, most);
  if (Number.isInteger(value)) return value;
  throw wrongUsage(`--${name}: found ${JSON.stringify(text)}, expected a whole number from 1 to ${most}.`);
}

function number(name: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (/^\d+(\.\d+)?$/.test(text) && value >= least && value <= most) return value;
  throw wrongUsage(`--${name}: found ${JSON.stringify(text)}, expected a number from ${least} to ${most}.`);
}

function wrongUsage(message: string): CommandError {
  return new CommandError(message, exitCodes.usage);
}
