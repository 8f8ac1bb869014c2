import type { PreparedRun } from '../prepare-run.ts';
import type { Check } from './check.ts';
import { checkMessages } from './check-messages.ts';
import { checkRoots } from './check-roots.ts';

/** Checks the cluster's guarantees after the load has ended. */
export async function checkEffects({ api, activities, readBack }: PreparedRun): Promise<Check[]> {
  const own = await Promise.all(activities.map((activity) => activity.check()));
  // The roots are compared after the checks of the activities, which wait for their workers. A worker can be minutes
  // behind, and keeps writing until it has caught up.
  const roots = await checkRoots(api);
  const stored = await checkMessages({ ...readBack, roots });
  return [roots, ...own.flat(), ...stored];
}
