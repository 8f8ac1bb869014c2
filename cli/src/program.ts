import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { release } from '@grapevine/shared/process/release.ts';
import { Command, CommanderError, Option } from 'commander';
import { exitCodeOf } from './calls/gateway-errors.ts';
import { CommandError } from './command-error.ts';
import { addApiKey } from './commands/api-key.ts';
import { addAudit } from './commands/audit/audit.ts';
import { addCompact } from './commands/compact.ts';
import { addCompare } from './commands/compare.ts';
import { addCompletion } from './commands/completion.ts';
import { addConfig } from './commands/config.ts';
import { addForget } from './commands/forget.ts';
import { addFsck } from './commands/fsck.ts';
import { addInit } from './commands/init.ts';
import { addLoad } from './commands/load.ts';
import { addErase } from './commands/messages/erase.ts';
import { addMessages } from './commands/messages/messages.ts';
import { addPublish } from './commands/messages/publish.ts';
import { addSchema } from './commands/messages/schema.ts';
import { addTail } from './commands/messages/tail.ts';
import { addMoveArchive } from './commands/move-archive.ts';
import { addQueue } from './commands/queue/queue.ts';
import { addRepair } from './commands/repair.ts';
import { addRevoke } from './commands/revoke.ts';
import { addServices } from './commands/services.ts';
import { addStatus } from './commands/status/status.ts';
import { addToken } from './commands/token.ts';
import { addUp } from './commands/up.ts';
import { addVerify } from './commands/verify/verify.ts';
import type { Context } from './context.ts';
import { exitCodes, type SetExitCode } from './exit-codes.ts';
import { painter } from './terminal/paint.ts';
import { printable, printableBlock } from './terminal/printable.ts';
import { asTyped, withFlagsForNpm } from './typed-command.ts';

/** Options that most commands have, and that people therefore type before the command. */
const optionsOfCommands: ReadonlySet<string> = new Set(['--url', '--token', '--data-dir', '--config', '--json']);

/** Runs the command in `args` and returns its exit code. Errors are printed in one line. */
export async function runProgram(args: readonly string[], context: Context): Promise<number> {
  let exitCode: number = exitCodes.ok;
  const program = buildProgram(context, (code) => {
    exitCode = code;
  });
  try {
    const suggestion = withFlagsForNpm(args, context.host);
    if (suggestion !== undefined) {
      throw new CommandError(`npm keeps flags before \`--\` for itself; type: ${suggestion}`, exitCodes.usage);
    }
    const [option = ''] = (args[0] ?? '').split('=');
    if (optionsOfCommands.has(option)) {
      throw new CommandError(`${option} belongs after the command: \`grapevine COMMAND ${option} …\``, exitCodes.usage);
    }
    await program.parseAsync(args, { from: 'user' });
    return exitCode;
  } catch (error) {
    const code = report(error, context);
    // `npm run load` has different exit codes, which scripts rely on.
    return code === exitCodes.usage && context.host.env['npm_lifecycle_event'] === 'load' ? 2 : code;
  }
}

/** Defines all commands, and runs none. */
export function buildProgram(context: Context, setExitCode: SetExitCode): Command {
  const { version, commit } = release();
  const program = new Command('grapevine')
    .description('An API gateway with a replicated message store behind it, for chats, live pages and background jobs.')
    .version(`${version} (${commit})`)
    // Otherwise any later argument that begins with -V, such as the id of a token, prints the version.
    .enablePositionalOptions()
    .exitOverride()
    .showSuggestionAfterError()
    .configureOutput({
      writeOut: (text) => void context.stdout.write(text),
      writeErr: (text) => void context.stderr.write(text),
      outputError: (text, write) => write(printable(text).replace(/^error: /, 'grapevine: ')),
      getOutHelpWidth: () => context.stdout.columns ?? 100,
      getErrHelpWidth: () => context.stderr.columns ?? 100,
      getOutHasColors: () => context.stdout.colour,
      getErrHasColors: () => context.stderr.colour,
    })
    .addHelpText(
      'after',
      `
Exit codes: ${exitCodes.ok} success · ${exitCodes.failed} failed, rejected or corrupted · ${exitCodes.unreachable} unreachable · ${exitCodes.usage} wrong usage
Set GRAPEVINE_URL and GRAPEVINE_TOKEN to use a remote cluster. Most commands print machine-readable output with --json.
Examples:
  grapevine up                        a cluster of three nodes on this machine
  grapevine publish hello 'Hi there'  one message through the local gateway
  grapevine status                    do the replicas agree?`,
    );
  program.commandsGroup('Run:');
  addUp(program, context);
  addInit(program, context);
  addServices(program, context);
  program.commandsGroup('Use:');
  addPublish(program, context);
  addMessages(program, context);
  addTail(program, context);
  addErase(program, context);
  addQueue(program, context);
  addSchema(program, context);
  addToken(program, context);
  addRevoke(program, context);
  addApiKey(program, context);
  program.commandsGroup('Check:');
  addStatus(program, context, setExitCode);
  addCompare(program, context, setExitCode);
  addVerify(program, context, setExitCode);
  addAudit(program, context, setExitCode);
  addLoad(program, context, setExitCode);
  addFsck(program, context, setExitCode);
  addCompact(program, context);
  addRepair(program, context, setExitCode);
  addForget(program, context);
  addMoveArchive(program, context, setExitCode);
  addConfig(program, context, setExitCode);
  program.commandsGroup('Shell:');
  addCompletion(program, context);
  addVersionBelow(program, () => {
    context.stdout.write(`${program.version()}\n`);
    throw new CommanderError(exitCodes.ok, 'commander.version', '');
  });
  return program;
}

/** Lets all commands below `parent` take `--version`, too. */
function addVersionBelow(parent: Command, printAndExit: () => never): void {
  for (const command of parent.commands) {
    command.addOption(new Option('--version').hideHelp()).on('option:version', printAndExit);
    addVersionBelow(command, printAndExit);
  }
}

function report(error: unknown, { stderr, host }: Context): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.ok : exitCodes.usage;
  const { red } = painter(stderr);
  const print = (message: string): void =>
    void stderr.write(`${red('grapevine:')} ${printableBlock(asTyped(message, host))}\n`);
  if (error instanceof CommandError) {
    print(error.message);
    return error.exitCode;
  }
  if (error instanceof GrapevineError) {
    print(`${error.message} [${error.code}]`);
    return exitCodeOf(error);
  }
  // A bug in this program: print the stack trace.
  print(error instanceof Error ? (error.stack ?? error.message) : String(error));
  return exitCodes.failed;
}
