import { runForHours, type Use } from '../whole/long-run.ts';

/** Growth from the second quarter of a run to the last that still counts as level. Caches fill in the first. */
const tolerance = 1.1;

/** Prints the use of disk and memory over simulated hours. Returns whether both stay level. */
export async function runLong({ hours, nodes }: { readonly hours: number; readonly nodes: number }): Promise<boolean> {
  const uses: Use[] = [];
  await runForHours(hours, nodes, (use) => {
    uses.push(use);
    const [disk, heap] = [use.diskBytes, use.heapBytes].map((bytes) => Math.round(bytes / 1_000));
    console.log(
      `${use.hours.toFixed(1)} h: disks ${disk} kB, memory ${heap} kB, ${use.archiveObjects} archived objects`,
    );
  });
  const growing = (['diskBytes', 'heapBytes'] as const).filter((name) => {
    const highest = (quarter: number): number =>
      Math.max(...uses.filter((use) => Math.ceil((4 * use.hours) / hours) === quarter).map((use) => use[name]));
    return highest(4) > tolerance * highest(2);
  });
  console.log(growing.length === 0 ? 'Disks and memory stay level.' : `Still growing: ${growing.join(' and ')}.`);
  return growing.length === 0;
}
