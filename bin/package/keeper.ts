import { type ChildProcess, spawn } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { noGeneratedCode } from '../../shared/src/process/generated-code.js';
import type { KeeperRequest, KeeperResponse } from './keeper-messages.ts';

const program = new URL(import.meta.url.endsWith('.ts') ? './keeper-main.ts' : './keeper-main.js', import.meta.url);

/** Settings of another cluster, and the loaders and coverage of a test runner. Only the cache for Node is shared. */
const foreignVariables = /^(GRAPEVINE_(?!CACHE_DIR$)|NODE_OPTIONS$|NODE_TEST_|NOTIFY_SOCKET$)/;

/** The test's side of `keeper-main.ts`. It uses no timers, because tests replace them. */
export class Keeper {
  readonly #child: ChildProcess;
  /** Requests without a response, by id. */
  readonly #open = new Map<number, (response: Omit<KeeperResponse, 'id'>) => void>();
  readonly #ended: Promise<void>;
  #lastId = 0;

  constructor() {
    const variables = Object.entries(process.env).filter(([name]) => !foreignVariables.test(name));
    this.#child = spawn(process.execPath, [noGeneratedCode, fileURLToPath(program)], {
      // Ctrl-C and test runners end a whole process group, and the keeper has to clean up after that.
      detached: true,
      // Node would pass on `NODE_V8_COVERAGE` if it were only left out.
      env: { ...Object.fromEntries(variables), NODE_V8_COVERAGE: '' },
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.#child.on('message', ({ id, ...response }: KeeperResponse) => this.#open.get(id)?.(response));
    this.#ended = new Promise<void>((resolve) => this.#child.on('exit', () => resolve()).on('error', () => resolve()));
    void this.#ended.then(() => {
      for (const respond of this.#open.values()) respond({ error: 'The server has stopped.' });
    });
  }

  async request(request: KeeperRequest): Promise<KeeperResponse['value']> {
    if (!this.#child.connected) throw new Error('The server has stopped.');
    const id = ++this.#lastId;
    try {
      const { value, error } = await new Promise<Omit<KeeperResponse, 'id'>>((resolve) => {
        this.#open.set(id, resolve);
        this.#holdProcess();
        this.#child.send({ id, ...request });
      });
      if (error !== undefined) throw new Error(error);
      return value;
    } finally {
      this.#open.delete(id);
      this.#holdProcess();
    }
  }

  /** Resolves when the cluster has ended and its directory is gone. */
  end(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect();
    this.#holdProcess();
    return this.#ended;
  }

  /** Keeps this process alive only while it waits for the keeper, so that a test that forgets `stop` still ends. */
  #holdProcess(): void {
    const method = this.#open.size > 0 || !this.#child.connected ? 'ref' : 'unref';
    this.#child[method]();
    this.#child.channel?.[method]();
  }
}
