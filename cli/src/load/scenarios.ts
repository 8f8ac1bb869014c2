/** Each kind belongs to one activity in `activities/`, which makes its requests and checks their effect. */
export const requestKinds = [
  'web page',
  'web publish',
  'web topics',
  'web message',
  'mobile page',
  'mobile publish',
  'mobile sync',
  'mobile message',
  'job',
  'increase',
] as const;
export type RequestKind = (typeof requestKinds)[number];

/** The relative frequency of each kind of request. */
export type Mix = Readonly<Partial<Record<RequestKind, number>>>;

export interface Scenario {
  readonly mix: Mix;
  /** Default of `--rate`. */
  readonly rate?: number;
  /** Default of `--duration`. */
  readonly duration?: string;
}

/** People read more than they write. */
const web = { 'web page': 50, 'web publish': 25, 'web topics': 10, 'web message': 15 };
const mobile = { 'mobile page': 40, 'mobile publish': 25, 'mobile sync': 25, 'mobile message': 10 };
const publish = { 'web publish': 1, 'mobile publish': 1 };

export const scenarios = {
  web: { mix: web },
  mobile: { mix: mobile },
  publish: { mix: publish },
  /** With subscribers on the topics. */
  live: { mix: publish, rate: 20 },
  mixed: { mix: { ...web, ...mobile } },
  /** The same mix for a long time at a low rate, to expose leaks and growing queues. */
  soak: { mix: { ...web, ...mobile }, rate: 50, duration: '10m' },
  jobs: { mix: { job: 1 } },
  counters: { mix: { increase: 1 } },
} satisfies Readonly<Record<string, Scenario>>;

export type ScenarioName = keyof typeof scenarios;
export const scenarioNames = Object.keys(scenarios) as readonly ScenarioName[];
