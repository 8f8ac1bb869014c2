import type { PreparedRun } from '../prepare-run.ts';
import type { Check } from './check.ts';
import { checkMessages } from './check-messages.ts';
import { checkRoots } from './check-roots.ts';

/** Checks the cluster's guarantees after the load has ended. */
export async function checkEffects({ api, activities, readBack }: PreparedRun): Promise<Check[]> {
  const own = await Promise.all(activities.map((activity) => activity.check()));
  // Only now have the writes ended: a worker can be minutes behind.
  const roots = await checkRoots(api);
  const stored = await checkMessages({ ...readBack, roots });
  return [roots, ...own.flat(), ...stored];
}
