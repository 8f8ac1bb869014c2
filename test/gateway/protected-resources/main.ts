/** Sends generated requests through generated routes to real servers: `--requests 100000 --server nginx --seed 7`. */
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { run } from './run.ts';
import { allServers } from './servers/all-servers.ts';

const { values } = parseArgs({
  options: { requests: { type: 'string' }, server: { type: 'string' }, seed: { type: 'string' } },
});
const optionsSchema = z.object({
  requests: z.coerce.number().int().positive().default(100_000),
  server: z.enum(Object.keys(allServers)).optional(),
  seed: z.coerce.number().int().nonnegative().default(1),
});
const { data: options, error } = optionsSchema.safeParse(values);
if (options === undefined) {
  console.error(z.prettifyError(error));
  process.exit(2);
}

for (const [name, start] of Object.entries(allServers)) {
  if (options.server !== undefined && options.server !== name) continue;
  await using folder = await temporaryFolder();
  await using server = await start(folder.path);
  const { counts, ordinary, problems } = await run(server, options);
  for (const problem of problems) console.log(`${problem}\n`);
  console.log(name, { ...counts, problems: problems.length });
  console.table(Object.fromEntries([...ordinary].sort(([one], [other]) => one.localeCompare(other))));
  if (problems.length > 0) process.exitCode = 1;
}
