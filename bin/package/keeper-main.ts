/**
 * The keeper: the process between a test and its `grapevine up`. It owns the temporary directory, and removes it with
 * the cluster when its channel to the test closes, which also happens if the test is killed. It signs the tokens too,
 * so that a test's fake clock does not date them. It runs on the application's Node, from version 20 on.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { decodeJwt } from 'jose';
import { signToken } from '../../cli/src/tokens/sign-token.ts';
import { systemClock } from '../../shared/src/ports/clock.ts';
import { systemRandom } from '../../shared/src/ports/random.ts';
import { forbidGeneratedCode } from '../../shared/src/process/generated-code.js';
import type { KeeperRequest, KeeperResponse, Started, StartRequest, TokenOptions } from './keeper-messages.ts';

forbidGeneratedCode(process);

interface ReadyEvent {
  readonly gateway: string;
  readonly console: string;
  readonly tokens: { readonly operator: string };
}

const program = fileURLToPath(new URL('../../bin/grapevine.js', import.meta.url));
/**
 * A cluster's other ports are within 1,000 of its base port. So all stay between 24,000 and
 * 32,768, from where Linux takes the ports of outgoing connections.
 */
const basePorts = [25_000, 31_700] as const;
/** With 100 clusters on the machine, about one attempt in ten finds a port taken. */
const maxAttempts = 20;
/** Characters of the cluster's last errors that are kept, to say why it did not start. */
const maxErrorLength = 8_000;

const directory = mkdtempSync(join(tmpdir(), 'grapevine-test-'));
const dataDir = join(directory, 'data');
/** The latest `grapevine up`, and when it and all that it has started have ended. */
let cluster: { readonly child: ChildProcess; readonly closed: Promise<unknown> } | undefined;
let operatorToken = '';
let isEnding = false;

process.on('message', async ({ id, ...request }: KeeperRequest & { readonly id: number }) => {
  const response: KeeperResponse = await ('start' in request ? start(request.start) : token(request.token)).then(
    (value) => ({ id, value }),
    (error: Error) => ({ id, error: error.message }),
  );
  // Without a callback, a test that has ended meanwhile would crash this process.
  process.send?.(response, undefined, undefined, () => undefined);
});
for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP']) process.on(event, end);
if (!process.connected) await end();

/**
 * Services must know each other's ports before they start, so the system cannot choose them. Only opening a port shows
 * that no other test has it, so a cluster that finds one taken starts again elsewhere.
 */
async function start({ nodes, config }: StartRequest): Promise<Started> {
  const file = join(directory, 'grapevine.yaml');
  writeFileSync(file, JSON.stringify(config));
  for (let attempt = 1; ; attempt++) {
    try {
      const ready = await up('--nodes', `${nodes}`, '--config', file, '--base-port', `${randomInt(...basePorts)}`);
      operatorToken = ready.tokens.operator;
      return { url: ready.gateway, consoleUrl: ready.console, dataDir };
    } catch (error) {
      if (isEnding || attempt === maxAttempts || !/PORT_TAKEN|EADDRINUSE/.test(`${error}`)) throw error;
      rmSync(dataDir, { recursive: true, force: true });
    }
  }
}

function up(...flags: readonly string[]): Promise<ReadyEvent> {
  const child = spawn(process.execPath, [program, 'up', '--single', '--json', '--data-dir', dataDir, ...flags], {
    // A process group of its own, because an older Node runs the cluster as its child.
    detached: true,
    env: { ...process.env, GRAPEVINE_PARENT: `${process.pid}` },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  cluster = { child, closed: new Promise((resolve) => child.on('close', resolve)) };
  let errors = '';
  child.stderr.on('data', (text) => {
    errors = `${errors}${text}`.slice(-maxErrorLength);
  });
  return new Promise((resolve, reject) => {
    createInterface(child.stdout).on('line', (line) => {
      if (line.startsWith('{"event":"ready"')) resolve(JSON.parse(line));
    });
    child.on('error', reject);
    child.on('close', (code, signal) => {
      cluster = undefined;
      reject(new Error(`Grapevine did not start (${signal ?? `exit code ${code}`}): ${errors.trim()}`));
    });
  });
}

/** The operator's token shows the issuer and audience that the configuration has. */
async function token({ subject = 'test', scope, ttlSeconds = 3_600, claims }: TokenOptions): Promise<string> {
  const operator = decodeJwt<{ iss: string; aud: string; scope: string }>(operatorToken);
  const scopes = [scope ?? operator.scope];
  const all = { subject, scopes, ttlSeconds, issuer: operator.iss, audience: operator.aud, others: claims };
  // `readTokenKey` needs a newer Node.
  const key = JSON.parse(readFileSync(join(dataDir, 'secrets/token-key.json'), 'utf8'));
  return signToken(all, 'EdDSA', { kid: key.kid, key }, systemClock, systemRandom);
}

/** Nothing is kept, so a graceful shutdown would only take time. */
async function end(): Promise<void> {
  if (isEnding) return;
  isEnding = true;
  try {
    if (cluster?.child.pid !== undefined) process.kill(-cluster.child.pid, 'SIGKILL');
  } catch {
    // It has just ended.
  }
  await cluster?.closed;
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  process.exit();
}
