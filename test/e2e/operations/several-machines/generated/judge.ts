/** Decides whether `status --check` tells the truth about a fault. */
import { setTimeout as delay } from 'node:timers/promises';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import { z } from 'zod';
import type { Site } from '../site.ts';
import type { GeneratedFault } from './generate.ts';

export interface Verdict {
  readonly kind: 'named' | 'harmless' | 'UNNOTICED' | 'MISNAMED' | 'BAD ADVICE';
  /** What the check or the callers have seen. */
  readonly evidence: string;
}

/** The time in which the check has to notice a fault, in milliseconds. */
const noticeMs = 30_000;
/** A wrong result is final only after this many checks, because a busy machine can cause problems of its own. */
const leastChecks = 4;
/** Each check starts a process, which takes about a second of CPU time. */
const pauseMs = 5_000;

const problemSchema = z.object({
  sentence: z.string(),
  details: z.array(z.string()),
  hosts: z.array(z.string()).default([]),
});
const reportSchema = z.object({ problems: z.array(problemSchema), unchecked: z.string().optional() });

export const isRight = ({ kind }: Verdict): boolean => kind === 'named' || kind === 'harmless';

/**
 * Repeats the check until it blames the right host twice in a row, or its time is over. Once could be chance: a host
 * that has just started misses deadlines. `harm` asks the callers.
 */
export async function judge(
  site: Site,
  fault: GeneratedFault,
  harm: () => Promise<string | undefined>,
): Promise<Verdict> {
  const endMs = performance.now() + noticeMs;
  let wasNamed = false;
  for (let count = 1; ; count++) {
    const isLast = performance.now() > endMs && count >= leastChecks;
    const { passed, output } = await site.check('--json');
    const verdict = passed ? undefined : await judgeFailure(site, fault, output);
    const isNamed = verdict?.kind === 'named';
    if (verdict?.kind === 'BAD ADVICE' || (isNamed && wasNamed)) return verdict;
    wasNamed = isNamed;
    if (isNamed) continue;
    if (isLast && verdict !== undefined) return verdict;
    if (isLast) break;
    await delay(pauseMs);
  }
  const evidence = await harm();
  return evidence === undefined ? { kind: 'harmless', evidence: '' } : { kind: 'UNNOTICED', evidence };
}

async function judgeFailure(site: Site, fault: GeneratedFault, output: string): Promise<Verdict> {
  const report = reportSchema.safeParse(jsonOrUndefined(output.split('\n')[0] ?? '')).data;
  if (report === undefined) return { kind: 'MISNAMED', evidence: output };
  const lines = report.problems.map(({ hosts, sentence, details }) => [`[${hosts}] ${sentence}`, ...details].join('; '));
  const evidence = [...lines, report.unchecked ?? []].flat().join('\n');
  // No fault here harms a node's data. But from outside, a node that cannot start looks like one that is lost.
  for (const [, node] of evidence.matchAll(/(\S+) is gone for good/g)) {
    const host = site.hosts[['a', 'b', 'c'].indexOf(node ?? '')];
    const isRunning = host !== undefined && (await site.run(`ssh root@${host} listeners 7101`)) !== '';
    if (isRunning) return { kind: 'BAD ADVICE', evidence };
  }
  const blamed = report.problems[0]?.hosts ?? [];
  const isNamed = blamed.length > 0 && blamed.every((host) => fault.hosts.includes(host));
  return { kind: isNamed ? 'named' : 'MISNAMED', evidence };
}
