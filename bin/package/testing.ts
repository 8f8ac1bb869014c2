/**
 * `grapevine/testing`: the real product for the tests of an application.
 *
 * ```ts
 * await using server = await startGrapevine();
 * const ada = connect({ url: server.url, token: await server.token({ subject: 'ada' }) });
 * ```
 */
/// <reference lib="esnext.disposable" preserve="true" />
import { existsSync } from 'node:fs';
import process from 'node:process';
import { warnOfUnknown } from '../../client/src/unknown-options.ts';
import { Keeper } from './keeper.ts';
import type { Started, TokenOptions } from './keeper-messages.ts';

export type { TokenOptions };

export interface TestServerOptions {
  /** What a configuration file would contain, such as `{ node: { queues: { leaseMs: 5_000 } } }`. */
  readonly config?: object | undefined;
  /** Default: 1. All nodes run in one process. */
  readonly nodes?: number | undefined;
}

/** A complete Grapevine with data of its own. */
export interface TestServer extends AsyncDisposable {
  /** The address of its gateway, for `connect`. */
  readonly url: string;
  /** Opens its console as an operator. */
  readonly consoleUrl: string;
  /** Its temporary directory, with the logs in `logs/`. Commands take it as `--data-dir`. */
  readonly dataDir: string;
  /**
   * Signs a token. Throws after `stop`.
   *
   * @example
   * const token = await server.token({ subject: 'ada', scope: 'messages:read:rooms/*' });
   */
  token(options?: TokenOptions): Promise<string>;
  /**
   * Ends the server and removes its data, as `await using` and any end of this process do.
   *
   * @example
   * const server = await startGrapevine();
   * after(() => server.stop());
   */
  stop(): Promise<void>;
}

/**
 * Starts Grapevine on free ports and a temporary directory, and resolves when it takes requests. Rejects with the
 * reason, for example an invalid configuration. The server does not keep this process alive.
 *
 * @example
 * await using server = await startGrapevine();
 * const ada = connect({ url: server.url, token: await server.token({ subject: 'ada' }) });
 */
export async function startGrapevine(options: TestServerOptions = {}): Promise<TestServer> {
  warnOfUnknown(options, 'config', 'nodes');
  if (!existsSync(new URL('../../bin/grapevine.js', import.meta.url))) {
    throw new Error('grapevine/testing needs the complete package: grapevine-library has no server.');
  }
  if ('bun' in process.versions || 'deno' in process.versions) {
    throw new Error(
      'grapevine/testing needs Node. For tests in Bun or Deno, start `grapevine up --single` before them.',
    );
  }
  const { config = {}, nodes = 1 } = options;
  const keeper = new Keeper();
  const stop = (): Promise<void> => keeper.end();
  const started = await keeper.request({ start: { config, nodes } }).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  const token = async (claims: TokenOptions = {}): Promise<string> => {
    warnOfUnknown(claims, 'subject', 'scope', 'ttlSeconds', 'claims');
    return (await keeper.request({ token: claims })) as string;
  };
  // In the sandbox of Jest, Node 20 lacks this symbol. Compilers then use the second one.
  const dispose: typeof Symbol.asyncDispose = Symbol.asyncDispose ?? Symbol.for('Symbol.asyncDispose');
  return { ...(started as Started), token, stop, [dispose]: stop };
}
