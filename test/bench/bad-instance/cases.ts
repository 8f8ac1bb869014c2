/** The ways in which instances go bad. Their health checks always pass. */

export interface Reply {
  readonly status: number;
  readonly afterMs: number;
}

/** Decides an instance's reply to its next call; undefined if it never replies. */
export type Behaviour = () => Reply | undefined;

export interface Case {
  /** Of its route and its upstream. */
  readonly name: string;
  /** One for each instance beside the first, which stays sound. They apply while the fault lasts. */
  readonly others: readonly Behaviour[];
  /** Whether a further caller sends requests that fail at every instance. They are not counted. */
  readonly hasPoison?: boolean;
}

export interface Fault extends Case {
  readonly what: string;
  /** Percentage of the calls that may be lost. */
  readonly target: { readonly must: number; readonly aim: number };
}

const usualMs = 30;
export const failure: Reply = { status: 500, afterMs: 0 };
export const sound: Behaviour = () => ({ status: 200, afterMs: usualMs });
const fails: Behaviour = () => failure;

/** Spreads the failures evenly, so that runs are comparable. */
function failsPartly(share: number): Behaviour {
  let calls = 0;
  return () => (Math.floor(++calls * share) > Math.floor((calls - 1) * share) ? failure : sound());
}

export function faults(failingShare: number): Fault[] {
  return [
    { name: 'fails', what: 'one of two fails every call', others: [fails], target: { must: 2, aim: 1 } },
    {
      name: 'partly',
      what: `one of two fails ${Math.round(100 * failingShare)} % of the calls`,
      others: [failsPartly(failingShare)],
      target: { must: 5, aim: 2 },
    },
    { name: 'hangs', what: 'one of two hangs', others: [() => undefined], target: { must: 2, aim: 0.5 } },
    {
      name: 'slow',
      what: 'one of two takes 1.5 s',
      others: [() => ({ status: 200, afterMs: 1_500 })],
      target: { must: 4, aim: 2 },
    },
    { name: 'most', what: 'two of three fail every call', others: [fails, fails], target: { must: 5, aim: 2 } },
    {
      name: 'poison',
      what: "all are sound, but another caller's requests always fail",
      others: [sound],
      hasPoison: true,
      target: { must: 0, aim: 0 },
    },
  ];
}

export const twiceAsSlow: Case = { name: 'slower', others: [() => ({ status: 200, afterMs: 2 * usualMs })] };
