import type { HooksCluster } from '../react-hooks/hooks-cluster.ts';

const nowSeconds = (): number => Math.floor(Date.now() / 1_000);

/** An application's backend, which knows who is signed in and what that user may read. */
export class Account {
  user = crypto.randomUUID();
  readable: readonly string[];
  readonly #sign: HooksCluster['token'];
  /** All early tokens expire at one time, so that even on a busy machine the next one is valid. */
  readonly #expiry: number;

  constructor(sign: HooksCluster['token'], readable: readonly string[], earlySeconds: number) {
    this.#sign = sign;
    this.readable = readable;
    this.#expiry = nowSeconds() + earlySeconds;
  }

  token(): Promise<string> {
    const seconds = this.#expiry - nowSeconds();
    return seconds > 0 ? this.#sign(this.user, this.#scope, seconds) : this.lastingToken();
  }

  lastingToken(): Promise<string> {
    return this.#sign(this.user, this.#scope);
  }

  get #scope(): string {
    return ['messages:post', ...this.readable.map((topic) => `messages:read:${topic}`)].join(' ');
  }
}
