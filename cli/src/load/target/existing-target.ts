import { CommandError } from '../../command-error.ts';
import type { Context } from '../../context.ts';
import { readClusterFile } from '../../files/cluster-file.ts';
import { readText } from '../../files/read-document.ts';
import { highest, isToken, type RemoteOptions } from '../options.ts';
import type { Target } from './target.ts';

/** The cluster that runs from `dataDir`; undefined when none does. */
export async function runningTarget(dataDir: string): Promise<Target | undefined> {
  const file = await readClusterFile(dataDir);
  if (file === undefined) return undefined;
  const { gateway, tokens } = file;
  return { url: gateway, tokens, dataDir, description: `the running cluster at ${gateway}` };
}

/**
 * The cluster that the options name. If the options have no separate token, the checks use the token of the first user.
 */
export async function remoteTarget(options: RemoteOptions, context: Context): Promise<Target> {
  const { url, userTokens: file } = options;
  const userTokens = file === undefined ? undefined : tokensIn(await readText(file, context), file);
  const token = options.token ?? userTokens?.[0] ?? '';
  const tokens = { web: token, mobile: token, operator: token };
  return { url, tokens, description: url, ...(userTokens && { userTokens }) };
}

/** One token per line. Empty lines and lines that begin with `#` are skipped. Errors show no token. */
function tokensIn(text: string, file: string): string[] {
  const tokens = text.split(/\r\n?|\n/).flatMap((line, index) => {
    const token = line.trim();
    if (token === '' || token.startsWith('#')) return [];
    if (isToken(token) && !/[",;]/.test(token)) return [token];
    throw new CommandError(`${file}, line ${index + 1}: expected one token, without quotes, spaces or other columns.`);
  });
  if (tokens.length > 0 && tokens.length <= highest.users) return tokens;
  throw new CommandError(`${file}: found ${tokens.length} tokens, expected 1 to ${highest.users}, one per line.`);
}
