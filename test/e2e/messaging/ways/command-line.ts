/** The commands that call a gateway. They run in this process, because starting one takes longer than most calls. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { type CommandResult, runCommand } from '../../../../cli/src/commands/command.fixture.ts';
import type { Call, Entry, Reply, Values, Way } from './way.ts';

/**
 * The arguments of each command. `{name}` is a value, and an option without one is left out. `{file}` is a new file,
 * and standard input has the value `body`.
 */
const commands: Record<string, string> = {
  publish: '{topic} {body} --key={key} --idempotency-key={idempotencyKey} --header={header}',
  'publish --if-newest=none': '{topic} {body} --key={key} --idempotency-key={idempotencyKey} --header={header}',
  messages: '{topic} --json',
  tail: '{topics} --since={since} --json',
  erase: '{id} --yes',
  'queue list': '--json',
  'queue show': '{group} --json',
  'queue add': '{topic} {body} --key={key}',
  'queue job': '{group} {id} --json',
  'queue stacks': '{group} {id} --json',
  'queue finished': '{group} --json',
  'queue define': '{group} --topic={topics} --max-depth={maxDepth}',
  'queue pause': '{group}',
  'queue resume': '{group}',
  'queue replay': '{group} --from={from}',
  'queue remove': '{group} --yes',
  'queue cancel': '{group} {id}',
  'queue dead': '{group} --json',
  'queue reasons': '{group} --json',
  'queue redrive': '{group} {id} --reason={reason} --yes',
  'queue discard': '{group} {id} --reason={reason} --yes',
  'schema set': '{pattern} -',
  'schema list': '--json',
  'schema get': '{pattern}',
  'schema remove': '{pattern}',
  'schema check': '{pattern} -',
  revoke: '--subject={subject} --yes',
  'revoke --list': '--json',
  status: '--json',
  compare: '{a} {b} --json',
  verify: '{id} --origin={origin} --json',
  audit: '--state={file} --json',
  repair: '{node} --dry-run --json',
  forget: '{node} --dry-run --json',
};

/** The commands write their files to `folder`. */
export function commandLineWay(gateway: string, directory: string): Way {
  const entries = Object.entries(commands).map(([name, pattern]): [string, Entry] => [
    name,
    (call) => {
      const args = argumentsOf(`${name} ${pattern}`, { ...call.values, file: join(directory, `${randomUUID()}.json`) });
      return run([...args, '--url', gateway, '--token', call.token], call);
    },
  ]);
  return { name: 'command line', api: 'command', entries: new Map(entries) };
}

function argumentsOf(pattern: string, values: Values): string[] {
  return pattern.split(' ').flatMap((word) => {
    const [, start, name] = /^(.*)\{(\w+)\}$/.exec(word) ?? [];
    return name === undefined ? [word] : [values[name] ?? []].flat().map((value) => `${start}${value}`);
  });
}

function run(args: readonly string[], { values, until, signal }: Call): Promise<Reply> {
  const { promise: reached, resolve } = Promise.withResolvers<Reply>();
  const stopAfter = (text: string): false => {
    if (until !== undefined && text.includes(until)) resolve({ code: 'ok', text });
    return false;
  };
  const ended = runCommand(args, { stdin: [String(values['body'])], stopAfter, signal });
  return Promise.race([reached, ended.then(replyOf)]);
}

function replyOf({ code, stdout, stderr }: CommandResult): Reply {
  // Where an API returns null, a command fails with words of its own.
  const named = stderr.includes('has a message') ? 'NOT_FOUND' : /\[([A-Z_]+)\]$/m.exec(stderr)?.[1];
  return { code: named ?? (code === 0 ? 'ok' : `exit ${code}: ${stderr.trim()}`), text: stdout + stderr };
}
