import type { GrapevineError } from './client-error.ts';
import { documents } from './documents/documents.ts';
import type { Api } from './transport/api.ts';
import { retryForMs } from './transport/retry.ts';

const retries = { retryForMs, onRetry: requireRateLimit };

export interface AuditNode {
  readonly name: string;
  /** The log that the node writes. */
  readonly origin: string;
  readonly state: 'alive' | 'suspect' | 'dead' | 'left';
}

/** The size and root of a log, signed by its origin. Texts are in hex. */
export interface LogHead {
  readonly origin: string;
  readonly size: number;
  readonly root: string;
  readonly hlc: string;
  readonly publicKey: string;
  readonly signature: string;
}

/**
 * Heads and proofs as individual nodes report them, unverified. `auditLogs` of `grapevine/verifier` takes this object
 * and verifies them. Needs the scope `cluster:audit` or `cluster:admin`.
 */
export class Audit {
  readonly #api: Api;

  constructor(api: Api) {
    this.#api = api;
  }

  /**
   * All members of the cluster, including members that are down.
   *
   * @example
   * const alive = (await grapevine.audit.nodes()).filter(({ state }) => state === 'alive');
   */
  async nodes(): Promise<readonly AuditNode[]> {
    return (await this.#get<{ readonly items: readonly AuditNode[] }>('')).items;
  }

  /**
   * The members and all heads of a node, which it signs together with `nonce`: 32 random hexadecimal digits.
   *
   * @example
   * const statement = await grapevine.audit.statement('node-1', randomBytes(16).toString('hex'));
   */
  async statement(node: string, nonce: string): Promise<unknown> {
    type Data = { readonly nodeStatement: unknown };
    return (await this.#api.graphql<Data>(documents.statement, { node, nonce }, retries)).nodeStatement;
  }

  /**
   * The newest heads of up to 100 logs at a node. Pass `next` as `after` for the next page.
   *
   * @example
   * const { items, next } = await grapevine.audit.heads('node-1');
   * if (next !== null) show(await grapevine.audit.heads('node-1', next));
   */
  heads(node: string, after?: string): Promise<{ readonly items: readonly LogHead[]; readonly next: string | null }> {
    return this.#get(
      `/${encodeURIComponent(node)}/heads${after === undefined ? '' : `?after=${encodeURIComponent(after)}`}`,
    );
  }

  /**
   * The Merkle root of the first `from` entries of a log at a node, and the consistency proof that the log of size `to`
   * extends the log of size `from`.
   *
   * @example
   * const { root, path } = await grapevine.audit.proof('node-1', newer.origin, older.size, newer.size);
   */
  proof(
    node: string,
    origin: string,
    from: number,
    to: number,
  ): Promise<{ readonly root: string; readonly path: readonly string[] }> {
    return this.#get(`${logPath(node, origin)}/proof?from=${from}&to=${to}`);
  }

  /**
   * The newest head of a log as a C2SP checkpoint that the node signs, and the node's key.
   *
   * @example
   * const { note, verifierKey } = await grapevine.audit.checkpoint('node-1', head.origin);
   */
  checkpoint(node: string, origin: string): Promise<{ readonly note: string; readonly verifierKey: string }> {
    return this.#get(`${logPath(node, origin)}/checkpoint`);
  }

  #get<Result>(path: string): Promise<Result> {
    const call = { method: 'GET', path: `/mobile/v1/audit/nodes${path}` } as const;
    return this.#api.call(call, retries) as Promise<Result>;
  }
}

/**
 * Only `RATE_LIMITED` is retried. Other errors end the retries, because a node that is down is a finding of the audit.
 */
function requireRateLimit(error: GrapevineError): void {
  if (error.code !== 'RATE_LIMITED') throw error;
}

function logPath(node: string, origin: string): string {
  return `/${encodeURIComponent(node)}/logs/${encodeURIComponent(origin)}`;
}
