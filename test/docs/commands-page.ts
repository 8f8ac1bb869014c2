import { Readable } from 'node:stream';
import { buildProgram } from '../../cli/src/program.ts';
import { root } from '../runner/test-files.ts';
import { blocks, code, codeBlock, linkTo, prose, table } from './markdown.ts';

type Command = ReturnType<typeof buildProgram>;

const introduction = `# Commands

With the package installed, run \`npx grapevine COMMAND\`; in a checkout, \`bin/grapevine.js COMMAND\`. \`--help\` after a command prints its part of this page.

\`node test/docs/main.ts\` generates this page from the definitions in \`cli/src/commands\`.`;

/** The options with which many commands find their cluster. They are described once. */
const targetFlags = ['--data-dir', '--url', '--token'];
const targetHeading = 'Choosing the cluster';

/** The content of docs/reference/commands.md. */
export function commandsPage(): string {
  const silent = { write: () => undefined, colour: false, columns: undefined };
  const context = { root, host: process, stdin: Readable.from([]), stdout: silent, stderr: silent };
  const program = buildProgram(context, () => undefined);
  const commands = subcommandsOf(program);
  const groups = [...Map.groupBy(commands, (command) => command.helpGroup().replace(/:$/, ''))];
  const withTarget = commands.filter(hasTarget).slice(0, 1);
  return `${blocks(
    introduction,
    overview(commands),
    ...notesOf(program),
    `## ${targetHeading}`,
    ...withTarget.map((command) => optionTable(command, (flag) => targetFlags.includes(flag))),
    ...groups.flatMap(([group, members]) => [`## ${group}`, ...members.map(commandText)]),
  )}\n`;
}

function commandText(command: Command): string {
  const subcommands = subcommandsOf(command);
  const help = command.createHelp();
  const parameters = command.registeredArguments.map((one) => [code(one.name()), prose(help.argumentDescription(one))]);
  const isShared = (flag: string): boolean => hasTarget(command) && targetFlags.includes(flag);
  return blocks(
    `### ${code(nameOf(command))}`,
    prose(command.description()),
    subcommands.length === 0 ? codeBlock('text', help.commandUsage(command)) : overview(subcommands),
    table(['argument', 'description'], parameters),
    optionTable(command, (flag) => !isShared(flag)),
    hasTarget(command)
      ? `It ${linkTo(targetHeading, 'chooses the cluster')} by ${new Intl.ListFormat('en-GB').format(targetFlags.map(code))}.`
      : '',
    ...notesOf(command),
    ...subcommands.map(commandText),
  );
}

function overview(commands: readonly Command[]): string {
  const rows = commands.map((one) => [linkTo(nameOf(one), code(one.name())), prose(one.description())]);
  return table(['command', 'description'], rows);
}

function optionTable(command: Command, includes: (flag: string) => boolean): string {
  const rows = command.options
    .filter(({ hidden, long = '' }) => !hidden && includes(long))
    .map((option) => [
      code(option.flags),
      `${option.mandatory && option.defaultValue === undefined ? 'required: ' : ''}${prose(command.createHelp().optionDescription(option))}`,
    ]);
  return table(['option', 'description'], rows);
}

/** Returns the text that the help prints after the options: paragraphs, then examples. */
function notesOf(command: Command): readonly string[] {
  let help = '';
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  const [notes = '', examples] = help.slice(command.helpInformation().length).split(/^Examples?:\n/m);
  // A line that is not the end of a sentence was only wrapped.
  const paragraphs = notes.trim().split(/(?<=\.)\n|\n(?=[A-Z])/);
  // In the help, spaces set a remark off from its example.
  const lines = examples
    ?.trimEnd()
    .replace(/^ {2}/gm, '')
    .replace(/(\S {2,})(?=[a-z])/g, '$1# ');
  return [...paragraphs.map(prose), lines === undefined ? '' : codeBlock('sh', lines)];
}

function subcommandsOf(command: Command): readonly Command[] {
  const visible = command.createHelp().visibleCommands(command);
  return command.commands.filter((one) => visible.includes(one));
}

function hasTarget({ options }: Command): boolean {
  return targetFlags.every((flag) => options.some(({ long }) => long === flag));
}

function nameOf(command: Command): string {
  return command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`;
}
