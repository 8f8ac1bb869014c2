import { Argument, type Command } from 'commander';
import { dataDirOf } from '../calls/target.ts';
import { type Candidate, candidatesAt, positionIn } from '../completion/candidates.ts';
import { completionScripts, type Shell, shells } from '../completion/scripts.ts';
import type { Context } from '../context.ts';
import { readClusterFile } from '../files/cluster-file.ts';

/** Arguments that are completed with the names of nodes. */
const nodeArguments: ReadonlySet<string> = new Set(['a', 'b', 'node']);

export function addCompletion(program: Command, context: Context): void {
  program
    .command('completion')
    .description('Print a script that lets a shell complete commands and options.')
    .addArgument(new Argument('<shell>', 'the shell that runs the script').choices(shells))
    .addHelpText(
      'after',
      `
Examples:
  grapevine completion bash > ~/.local/share/bash-completion/completions/grapevine
  source <(grapevine completion zsh)
  grapevine completion fish > ~/.config/fish/completions/grapevine.fish`,
    )
    .action((shell: Shell) => void context.stdout.write(completionScripts[shell]));
  program
    .command('complete', { hidden: true })
    .description(
      'Print completions of the last word, one per line, each followed by a tab and its description. Used by the scripts.',
    )
    .argument('[words...]')
    .action(async (words: readonly string[]) => {
      const candidates = await complete(program, words, context);
      context.stdout.write(candidates.map(({ word, description }) => `${word}\t${description}\n`).join(''));
    });
}

async function complete(program: Command, words: readonly string[], context: Context): Promise<Candidate[]> {
  const position = positionIn(program, words);
  const start = words.at(-1) ?? '';
  const argument = position.command.registeredArguments[position.argumentsBefore];
  if (position.option !== undefined || start.startsWith('-') || argument === undefined) {
    return candidatesAt(position, start);
  }
  const names = nodeArguments.has(argument.name()) ? await localNodes(words, context) : (argument.argChoices ?? []);
  return names.filter((word) => word.startsWith(start)).map((word) => ({ word, description: '' }));
}

/** Returns the names of the local cluster's nodes; none if it does not run. */
async function localNodes(words: readonly string[], context: Context): Promise<string[]> {
  const [, dataDir] = /\n--data-dir[=\n]+(.+)\n/.exec(words.join('\n')) ?? [];
  const file = await readClusterFile(dataDirOf(context, dataDir === undefined ? {} : { dataDir }));
  return file?.processes.flatMap(({ name, udp }) => (udp === undefined ? [] : [name])) ?? [];
}
