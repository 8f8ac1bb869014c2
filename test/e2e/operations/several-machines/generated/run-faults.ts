import assert from 'node:assert/strict';
import { until } from '../../../../fixtures/until.ts';
import { deadlineMs, type Site } from '../site.ts';
import { harmToCallers } from './callers.ts';
import { generateFaults } from './generate.ts';
import { isRight, judge, type Verdict } from './judge.ts';
import { writeWrongFolders } from './wrong-folders.ts';

/**
 * Causes and repairs the faults whose names match `pattern`, and prints a line for each. With the `part` 2/4, it takes
 * every fourth of them, from the second on. Throws at the end if any verdict was wrong.
 */
export async function runFaults(site: Site, pattern: RegExp, part: string): Promise<void> {
  const all = await generateFaults(site);
  const [number = 0, parts = 0] = part.split('/').map(Number);
  const chosen = all.filter(({ name }) => pattern.test(name)).filter((_, index) => (index % parts) + 1 === number);
  assert.ok(chosen.length > 0, `none of these faults was chosen:\n${all.map(({ name }) => name).join('\n')}`);
  const credentials = await writeWrongFolders(site);
  const harm = () => harmToCallers(site, credentials);
  const requireNoHarm = () => harm().then((found) => found === undefined || assert.fail(found));
  const recover = async (): Promise<void> => {
    await site.untilHealthy();
    await until('nothing is wrong for callers', requireNoHarm, deadlineMs);
  };
  await recover();
  let wrong = 0;
  for (const fault of chosen) {
    const startedMs = performance.now();
    await site.run(fault.cause);
    const first = await judge(site, fault, harm);
    const verdicts = [first];
    // A process that starts has no earlier contents to fall back on, so a wrong file then has other effects.
    if (fault.kind === 'file' || first.kind === 'harmless') {
      await site.run(`ssh root@${fault.hosts[0]} try_restart serve`);
      verdicts.push(await judge(site, fault, harm));
    }
    print(fault.name, verdicts, performance.now() - startedMs);
    if (!verdicts.every(isRight)) wrong++;
    await site.run(fault.repair);
    await recover();
  }
  console.log(`  ${chosen.length} of ${all.length} faults have run, ${wrong} with a wrong result`);
  assert.equal(wrong, 0);
}

function print(name: string, verdicts: readonly Verdict[], tookMs: number): void {
  const summaries = verdicts.map(({ kind, evidence }) => (kind === 'named' ? `named (${evidence.split(/[;\n]/)[0]})` : kind));
  console.log(`  ${name}, ${Math.round(tookMs / 1_000)} s: ${summaries.join('; after a restart: ')}`);
  for (const { kind, evidence } of verdicts.filter((verdict) => !isRight(verdict))) {
    console.log(`    ${kind}:\n${evidence.replaceAll(/^/gm, '      ')}`);
  }
}
