import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../../fixtures/until.ts';

/**
 * Linux divides CPU time among sessions and top-level cgroups. With the default weight, all pods together would get as
 * much as one busy process. So each pod of a rollout counts as a session, like a service in other tests.
 */
const sessions = 19;
/** In versions 1 and 2 of cgroups. */
const weights = { 'cpu.shares': sessions * 1024, 'cpu.weight': sessions * 100 };

export interface Cgroup extends AsyncDisposable {
  readonly name: string;
}

/** Creates a cgroup for all pods. No namespace ends it, so the end of the scope removes it, with those below it. */
export function createCgroup(): Cgroup {
  const name = `/grapevine-${randomUUID()}`;
  const directories = hierarchies().map((hierarchy) => join(hierarchy, name));
  for (const directory of directories) {
    mkdirSync(directory, { recursive: true });
    for (const [file, weight] of Object.entries(weights)) {
      if (existsSync(join(directory, file))) writeFileSync(join(directory, file), `${weight}`);
    }
  }
  const areRemoved = (): boolean => {
    for (const directory of directories) if (existsSync(directory)) remove(directory);
    return true;
  };
  // A cgroup is busy until its killed processes have ended.
  return { name, [Symbol.asyncDispose]: async () => void (await until(`${name} is removed`, areRemoved)) };
}

/** Version 1 has a hierarchy for each controller, and version 2 has one for all. */
function hierarchies(): string[] {
  const mounts = readFileSync('/proc/mounts', 'utf8').matchAll(/^\S+ (\S+) cgroup2? /gm);
  return Array.from(mounts, ([, directory = '']) => directory);
}

function remove(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (entry.isDirectory()) remove(join(directory, entry.name));
  }
  rmdirSync(directory);
}
