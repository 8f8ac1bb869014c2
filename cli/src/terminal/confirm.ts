import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { exitCodes } from '../exit-codes.ts';

/** Longer than any answer to a yes-or-no question. */
const maxAnswerBytes = 1_024;

/** Asks a question and returns whether the answer is `y` or `yes`. The end of the input means no. */
export async function confirm(
  { stdin, stderr }: Pick<Context, 'stdin' | 'stderr'>,
  question: string,
): Promise<boolean> {
  stderr.write(`${question} [y/N] `);
  let answer = '';
  for await (const piece of stdin) {
    answer += new TextDecoder().decode(piece);
    if (answer.includes('\n') || answer.length > maxAnswerBytes) break;
  }
  return /^y(es)?$/i.test(answer.trim());
}

/**
 * Asks before something that cannot be undone. Throws unless the answer is yes. Without a terminal, commands need
 * `--yes`, which does `action`.
 */
export async function requireConsent(context: Context, action: string, question: string): Promise<void> {
  if (context.stdin.isTTY !== true) {
    throw new CommandError(`nothing was changed; add --yes to ${action}.`, exitCodes.usage);
  }
  if (!(await confirm(context, question))) throw new CommandError('nothing was changed.');
}
