import { availableParallelism } from 'node:os';
import { type Command, help, readCommand } from './command/options.ts';
import { runLong } from './command/run-long.ts';
import { runMutants } from './command/run-mutants.ts';
import { runOne } from './command/run-one.ts';
import { runQueuesSweep } from './command/run-queues-sweep.ts';
import { runReport } from './command/run-report.ts';
import { runSweep } from './command/run-sweep.ts';
import { runWholeSweep, tellWholeStory } from './command/run-whole-sweep.ts';

async function main(): Promise<number> {
  const command = commandOf(process.argv.slice(2));
  if (command === undefined) return 2;
  const interrupted = new AbortController();
  // On Ctrl-C, long commands print their results so far and end. A second Ctrl-C ends any command immediately.
  const isLong = command.kind === 'sweep' || command.kind === 'queues' || command.kind === 'mutants';
  if (isLong || (command.kind === 'run' && command.shrinks)) {
    process.once('SIGINT', () => interrupted.abort());
  }
  const isWell = await run(command, interrupted.signal);
  if (interrupted.signal.aborted) return 130;
  return isWell ? 0 : 1;
}

async function run(command: Command, signal: AbortSignal): Promise<boolean> {
  switch (command.kind) {
    case 'help':
      console.log(help);
      return true;
    case 'run':
      return runOne(command, process.stderr, signal);
    case 'sweep':
      return runSweep(command, process.stderr, signal);
    case 'whole':
      return runWholeSweep(command, process.stderr, signal);
    case 'story':
      return tellWholeStory(command);
    case 'long':
      return runLong(command);
    case 'queues':
      return runQueuesSweep(command, process.stderr, signal);
    case 'report':
      return runReport(command);
    case 'mutants':
      return runMutants(command, process.stderr, signal);
  }
}

function commandOf(args: readonly string[]): Command | undefined {
  try {
    return readCommand(args, availableParallelism());
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    console.error('See npm run sim -- --help');
    return undefined;
  }
}

process.exitCode = await main();
