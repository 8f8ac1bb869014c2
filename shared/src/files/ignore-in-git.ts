import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Keeps the secrets in `directory` out of git, by its `.gitignore`. The directory ignores itself completely, unless it
 * is the top of a repository or already has rules: such a directory has the user's files too, and only the patterns in
 * `secrets` are added. Throws the error of the system.
 */
export function ignoreInGit(directory: string, secrets: readonly string[]): void {
  const path = join(directory, '.gitignore');
  const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
  const rules = text.split(/\r?\n/);
  if (rules.includes('*')) return;
  const isShared = text !== '' || existsSync(join(directory, '.git'));
  const missing = isShared ? secrets.filter((pattern) => !rules.includes(pattern)) : ['*'];
  if (missing.length === 0) return;
  const lines = [...(text === '' ? [] : ['']), '# Written by Grapevine: keys and tokens.', ...missing];
  appendFileSync(path, `${lines.join('\n')}\n`, { mode: 0o600 });
}
