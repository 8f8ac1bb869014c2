import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readOptions } from './options.ts';

/** Takes pairs of a flag and its value. */
function read(...args: readonly string[]) {
  const nameOf = (flag: string) => flag.slice(2).replaceAll(/-(.)/g, (_, letter) => letter.toUpperCase());
  const flags = args.flatMap((flag, i) => (i % 2 === 0 ? [[nameOf(flag), args[i + 1] ?? true]] : []));
  return readOptions(Object.fromEntries(flags), {});
}

test('without options: a mixed load at a rate for half a minute', () => {
  const options = read();
  assert.deepEqual(options?.loop, { kind: 'open', rate: 200 });
  assert.equal(options?.scenario, 'mixed');
  assert.equal(options?.seconds, 30);
  assert.equal(options?.target, undefined);
  assert.deepEqual(read('--scenario', 'soak')?.loop, { kind: 'open', rate: 50 });
  assert.equal(read('--scenario', 'soak')?.seconds, 600);
  assert.deepEqual(read('--max-p99', '9', '--ramp').loop, { kind: 'ramp', rate: 50, highestRate: 20_000 });
});

test('only the scenario live has subscribers', () => {
  assert.equal(read()?.subscribers, undefined);
  assert.equal(read('--scenario', 'live')?.subscribers, 1_000);
  assert.equal(read('--scenario', 'live', '--subscribers', '7')?.subscribers, 7);
  assert.throws(() => read('--subscribers', '7'), /needs --scenario live/);
});

test('options override the defaults', () => {
  const options = read('--connections', '7', '--duration', '10m', '--chaos', 'kill,drop', '--max-p99', '12.5');
  assert.deepEqual(options?.loop, { kind: 'closed', connections: 7 });
  assert.equal(options?.seconds, 600);
  assert.deepEqual(options?.chaos, ['kill', 'drop']);
  assert.equal(options?.maxP99Ms, 12.5);
  const environment = { GRAPEVINE_TOKEN: 'secret' };
  assert.deepEqual(readOptions({ target: 'http://127.0.0.1:8080/' }, environment)?.target, {
    url: 'http://127.0.0.1:8080',
    token: 'secret',
    userTokens: undefined,
  });
});

const refused: readonly [readonly string[], RegExp][] = [
  [['--scenario', 'phone'], /--scenario: found "phone", expected web, mobile/],
  [['--rate', '5', '--connections', '5'], /expected one/],
  [['--rate', '0'], /--rate: found "0", expected a number from 1 to 20000/],
  [['--rate', '20001'], /--rate/],
  [['--connections', '1.5'], /expected a whole number/],
  [['--duration', '25h'], /--duration: found "25h"/],
  [['--duration', 'soon'], /--duration: found "soon"/],
  [['--chaos', 'kill,burn'], /--chaos: found "burn", expected kill, stop, drop/],
  [['--chaos', 'kill', '--target', 'http://a', '--token', 't'], /--chaos and --target/],
  [['--target', 'http://a'], /needs --token/],
  [['--token', 't'], /--token needs --target/],
  [['--target', 'http://user:word@a', '--token', 't'], /--target: found/],
  [['--target', 'a:80', '--token', 't'], /--target: found "a:80"/],
  [['--max-error-rate', '2'], /--max-error-rate: found "2"/],
  [['--ramp'], /--ramp needs a latency goal/],
  [['--rate', '90', '--max-p99', '9', '--ramp', '80'], /--ramp: found "80", expected a number from 90/],
  [['--users', '5', '--target', 'http://a', '--token', 't'], /--user-tokens FILE/],
  [['--user-tokens', 'file'], /--user-tokens needs --target/],
  [['--target', 'http://a', '--token', 'a b'], /copy it again/],
];
for (const [args, message] of refused) {
  test(`${args.join(' ')} is refused`, () => assert.throws(() => read(...args), message));
}
