import { Readable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { buildProgram } from '../../cli/src/program.ts';
import { root } from '../runner/test-files.ts';
import { blocks, code, codeBlock, linkTo, listOf, prose, table } from './markdown.ts';

type Command = ReturnType<typeof buildProgram>;

const introduction = `# Commands

With the package installed, run \`npx grapevine COMMAND\`; in a checkout, \`bin/grapevine.js COMMAND\`. \`--help\` after a command prints its part of this page,
and \`grapevine --version\` the release and its commit.

\`node tools/docs/main.ts\` generates this page from the definitions in \`cli/src/commands\`.`;

/** The options with which many commands find their cluster. They are described once. */
const targetFlags = ['--data-dir', '--url', '--token'];
/** Fewer options that an earlier command has too are printed again, because a link would save the reader little. */
const fewestShared = 3;

/** The content of docs/reference/commands.md. */
export function commandsPage(): string {
  const silent = { write: () => undefined, colour: false, columns: undefined };
  const context = { root, host: process, stdin: Readable.from([]), stdout: silent, stderr: silent };
  const program = buildProgram(context, () => undefined);
  const commands = subcommandsOf(program);
  const groups = [...Map.groupBy(commands, (command) => command.helpGroup().replace(/:$/, ''))];
  const overview = groups.map(([group, members]) => `**${group}:** ${linksTo(members)}`);
  const targetRows = commands
    .filter(hasTarget)
    .slice(0, 1)
    .flatMap((one) => optionRows(one, (flag) => targetFlags.includes(flag)));
  return `${blocks(
    introduction,
    ...overview,
    ...notesOf(program),
    '## Choosing the cluster',
    `These options apply to ${listOf(commands.flatMap(namesWithTarget).map(code))}.`,
    table(['option', 'description'], targetRows),
    ...groups.flatMap(([group, members]) => [`## ${group}`, ...members.map((one) => commandText(one, '###'))]),
  )}\n`;
}

function commandText(command: Command, headingMark: string): string {
  const subcommands = subcommandsOf(command);
  const twin = earlierTwinOf(command);
  return blocks(
    `${headingMark} ${code(nameOf(command))}`,
    prose(command.description()),
    subcommands.length === 0 ? '' : `**Commands:** ${linksTo(subcommands)}`,
    twin === undefined ? usageOf(command) : `It is called like ${linkTo(nameOf(twin), code(nameOf(twin)))}.`,
    ...subcommands.map((one) => commandText(one, `${headingMark}#`)),
  );
}

/** Returns the arguments, options, notes and examples of a command. */
function usageOf(command: Command): string {
  const help = command.createHelp();
  const argumentRows = command.registeredArguments
    // The usage line already says that much.
    .filter((one) => one.description !== `the name of the ${one.name()}`)
    .map((one) => [code(one.name()), prose(help.argumentDescription(one))]);
  const shared = sharedOptionsOf(command);
  const options = ownOptionRows(command).filter(([flags = '']) => !shared?.flags.includes(flags));
  return blocks(
    command.registeredArguments.length === 0 ? '' : codeBlock('text', help.commandUsage(command)),
    table([argumentRows.length === 0 ? 'option' : 'argument or option', 'description'], [...argumentRows, ...options]),
    shared === undefined ? '' : `It has ${listOf(shared.flags)} as in ${linkTo(shared.name, code(shared.name))}.`,
    ...notesOf(command),
  );
}

function ownOptionRows(command: Command): readonly (readonly string[])[] {
  return optionRows(command, (flag) => !hasTarget(command) || !targetFlags.includes(flag));
}

/** Finds an earlier command that describes several options of this one in the same words. */
function sharedOptionsOf(command: Command): { readonly name: string; readonly flags: readonly string[] } | undefined {
  const own = ownOptionRows(command);
  return earlierSiblingsOf(command)
    .map((earlier) => ({
      name: nameOf(earlier),
      flags: own
        .filter((row) => ownOptionRows(earlier).some((other) => isDeepStrictEqual(row, other)))
        .map(([flags = '']) => flags),
    }))
    .find(({ flags }) => flags.length >= fewestShared);
}

function earlierSiblingsOf(command: Command): readonly Command[] {
  const siblings = command.parent === null ? [] : subcommandsOf(command.parent);
  return siblings.slice(0, siblings.indexOf(command));
}

/** Finds an earlier command whose usage differs only in its name, as those of the services do. */
function earlierTwinOf(command: Command): Command | undefined {
  const unnamed = (one: Command): string => usageOf(one).replaceAll(nameOf(one), '');
  const own = unnamed(command);
  return earlierSiblingsOf(command).find((one) => own !== '' && unnamed(one) === own);
}

/** Names the commands that call a cluster. A command stands for its subcommands if all of them do. */
function namesWithTarget(command: Command): readonly string[] {
  const subcommands = subcommandsOf(command);
  const applies = subcommands.length === 0 ? hasTarget(command) : subcommands.every(hasTarget);
  return applies ? [command.name()] : subcommands.flatMap(namesWithTarget).map((name) => `${command.name()} ${name}`);
}

function linksTo(commands: readonly Command[]): string {
  return commands.map((one) => linkTo(nameOf(one), code(one.name()))).join(', ');
}

function optionRows(command: Command, includes: (flag: string) => boolean): readonly (readonly string[])[] {
  return command.options
    .filter(({ hidden, long = '' }) => !hidden && includes(long))
    .map((option) => [
      code(option.flags),
      `${option.mandatory && option.defaultValue === undefined ? 'required: ' : ''}${prose(command.createHelp().optionDescription(option))}`,
    ]);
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
  const linked = paragraphs.map((text) => prose(text).replace(/\bdocs\/([\w/-]+\.md(?:#[\w-]+)?)/g, '[$&](../$1)'));
  return [...linked, codeBlock('sh', lines ?? '')];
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
