import type { CatchUp } from '@grapevine/shared/contracts/node-api.ts';
import { catchUpStep, describeEstimate, describeTimeLeft } from '@grapevine/shared/progress/progress.ts';
import type { Status } from './status-report.ts';

/** Returns a line per step of long work that is under way at a node. */
export function describeProgress({ name, catchUp, progress }: Status['nodes'][number]): string[] {
  const steps = progress ?? [];
  const lines = steps.filter(({ step }) => step !== catchUpStep).map((one) => `${name}, ${describeEstimate(one)}`);
  if (catchUp === null) return lines;
  const secondsLeft = steps.find(({ step }) => step === catchUpStep)?.secondsLeft ?? null;
  return [`${describeCatchUp(name, catchUp)}${describeTimeLeft(secondsLeft)}`, ...lines];
}

function describeCatchUp(name: string, { from, entries, of, bytesPerSecond }: CatchUp): string {
  const share = of === 0 ? 0 : Math.floor((100 * entries) / of);
  const rate = (bytesPerSecond / 1_000_000).toFixed(1);
  return `${name} is catching up from ${from}: ${entries} of ${of} messages (${share} %) at ${rate} MB/s`;
}
