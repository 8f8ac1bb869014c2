import type { Command, Option } from 'commander';

/** A word that can complete the command line. */
export interface Candidate {
  readonly word: string;
  readonly description: string;
}

/** The position of the cursor in a command line. */
export interface CursorPosition {
  readonly command: Command;
  /** The option whose value is being typed. */
  readonly option: Option | undefined;
  /** Number of arguments before the cursor. */
  readonly argumentsBefore: number;
}

/**
 * Returns the position of the last of `words`, which can be empty or incomplete. `words` starts after the program's
 * name.
 */
export function positionIn(program: Command, words: readonly string[]): CursorPosition {
  let command = program;
  let option: Option | undefined;
  let argumentsBefore = 0;
  for (const word of words.slice(0, -1)) {
    if (option !== undefined) {
      option = undefined;
      continue;
    }
    if (word.startsWith('-')) {
      const matched = command.options.find(({ long, short }) => word === long || word === short);
      if (matched?.required === true) option = matched;
      continue;
    }
    const subcommand = command.commands.find((one) => one.name() === word);
    if (subcommand === undefined) argumentsBefore++;
    else command = subcommand;
  }
  return { command, option, argumentsBefore };
}

/**
 * Returns the commands, options and values that can follow here and begin with `start`. Returns none for files and free
 * text.
 */
export function candidatesAt({ command, option }: CursorPosition, start: string): Candidate[] {
  const all =
    option !== undefined
      ? (option.argChoices ?? []).map((word) => ({ word, description: '' }))
      : start.startsWith('-')
        ? optionsOf(command)
        : command.createHelp().visibleCommands(command).map(commandCandidate);
  return all.filter(({ word }) => word.startsWith(start));
}

function optionsOf(command: Command): Candidate[] {
  const help = command.createHelp();
  return help.visibleOptions(command).flatMap((option) => {
    const word = option.long ?? option.short;
    return word === undefined ? [] : [{ word, description: help.optionDescription(option) }];
  });
}

function commandCandidate(command: Command): Candidate {
  return { word: command.name(), description: command.description() };
}
