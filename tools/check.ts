/** `npm run check`: types, lint, formatting and the project's own rules, in seconds. */
import { runTestFiles } from './runner/run-files.ts';
import { runStaticChecks } from './runner/static-checks.ts';

const tallies = await Promise.all([runStaticChecks(), runTestFiles([[['tools/tidy.test.ts']]], 60_000)]);
process.exitCode = tallies.some(({ failures }) => failures.length > 0) ? 1 : 0;
