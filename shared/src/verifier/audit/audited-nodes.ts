import { z } from 'zod';
import {
  auditNodeSchema,
  fullStatementSchema,
  headsPageSchema,
  maxAuditedLogs,
  maxAuditedNodes,
  type PrefixProof,
  prefixProofSchema,
  type Statement,
} from '../../contracts/cluster/audit.ts';
import { safeParse } from '../../contracts/input/safe-parse.ts';
import { limits } from '../../contracts/limits.ts';
import type { SignedHeadJson } from '../../contracts/node-api.ts';
import { flawOfHeads, flawOfStatement } from '../statement.ts';
import type { AuditPorts, AuditSource } from './audit-source.ts';
import type { InvalidResponse, PinnedKey, Unreachable } from './report.ts';

const nodesSchema = z.array(auditNodeSchema).min(1).max(maxAuditedNodes);
/** Ends the audit of a node that returns pages for ever. */
const maxPages = maxAuditedLogs / limits.pageSize;

/** The nodes of a cluster during one audit. A node that has failed once is not asked again. */
export class AuditedNodes {
  readonly #source: AuditSource;
  readonly #ports: AuditPorts;
  readonly #names = new Set<string>();
  /** By node and origin. */
  readonly #heads = new Map<string, ReadonlyMap<string, SignedHeadJson>>();
  readonly #statements = new Map<string, Statement>();
  readonly #failures = new Map<string, Unreachable | InvalidResponse>();

  private constructor(source: AuditSource, ports: AuditPorts) {
    this.#source = source;
    this.#ports = ports;
  }

  /** Reads the heads of every node that is listed, pinned or named in a statement. Throws if there is no list. */
  static async read(source: AuditSource, ports: AuditPorts, pinned: readonly PinnedKey[]): Promise<AuditedNodes> {
    const nodes = new AuditedNodes(source, ports);
    nodes.#add([...pinned, ...decode(nodesSchema, await source.nodes())]);
    const mustSign = new Set(pinned.filter(({ unsigned }) => unsigned !== true).map(({ name }) => name));
    // The loop also visits the names that are added meanwhile.
    for (const name of nodes.#names) {
      try {
        await nodes.#readStatement(name);
      } catch (error) {
        if (mustSign.has(name) || error instanceof z.ZodError) nodes.#fail(name, error);
        else await nodes.#readPages(name).catch((reason: unknown) => nodes.#fail(name, reason));
      }
      nodes.#add(nodes.#statements.get(name)?.members ?? []);
    }
    return nodes;
  }

  get names(): readonly string[] {
    return [...this.#names].sort();
  }

  get failures(): readonly (Unreachable | InvalidResponse)[] {
    return [...this.#failures.values()];
  }

  /** The nodes that have responded to every request so far. */
  get responding(): readonly string[] {
    return this.names.filter((name) => !this.#failures.has(name));
  }

  /** The responding nodes without a statement. */
  get unsigned(): readonly string[] {
    return this.responding.filter((name) => !this.#statements.has(name));
  }

  /** The first statement of each node. Their signatures are verified, but their keys may be anybody's. */
  get statements(): readonly Statement[] {
    return [...this.#statements.values()];
  }

  /** Returns the largest size of each log that any of these nodes has shown, by origin. */
  sizesAt(nodes: readonly string[]): Map<string, number> {
    const sizes = new Map<string, number>();
    for (const node of nodes) {
      for (const [origin, { size }] of this.#heads.get(node) ?? [])
        sizes.set(origin, Math.max(size, sizes.get(origin) ?? 0));
    }
    return sizes;
  }

  /** Returns the head that a node has returned, unverified. */
  head(node: string, origin: string): SignedHeadJson | undefined {
    return this.#heads.get(node)?.get(origin);
  }

  /** Leaves a node out of the audit. */
  remove(node: string): void {
    for (const collection of [this.#names, this.#heads, this.#statements, this.#failures]) collection.delete(node);
  }

  /** Replaces the heads of a node that has signed by the heads of a new statement. */
  refresh(node: string): Promise<void> {
    return this.#readStatement(node).catch((error: unknown) => this.#fail(node, error));
  }

  /**
   * Returns a proof, unverified. Undefined if there is no proof; a node that has shown `to` entries has then failed.
   */
  async proof(node: string, origin: string, from: number, to: number): Promise<PrefixProof | 'pruned' | undefined> {
    try {
      return decode(prefixProofSchema, await this.#source.proof(node, origin, from, to));
    } catch (error) {
      if (error instanceof Error && 'code' in error && error.code === 'PRUNED') return 'pruned';
      if ((this.head(node, origin)?.size ?? 0) >= to) this.#fail(node, error);
      return undefined;
    }
  }

  #add(members: readonly { readonly name: string }[]): void {
    for (const { name } of members) this.#names.add(name);
    if (this.#names.size > maxAuditedNodes) throw new RangeError(`Expected at most ${maxAuditedNodes} nodes.`);
  }

  async #readStatement(node: string): Promise<void> {
    if (this.#source.statement === undefined) throw new TypeError('The source of the audit reads no statements.');
    const nonce = this.#ports.nonce();
    const statement = decode(fullStatementSchema, await this.#source.statement(node, nonce));
    const { origin, heads } = statement;
    const reason = flawOfStatement(statement, { node, nonce }) ?? flawOfHeads(statement);
    if (reason !== undefined) {
      this.#failures.set(node, { kind: 'invalid', node, origin, reason, document: { ...statement, nonce } });
      return;
    }
    const first = this.#statements.get(node) ?? statement;
    if (first.origin !== origin) throw new Error('Its key has changed during the audit.');
    const byOrigin = new Map(heads.map((head) => [head.origin, head]));
    for (const [log, { size }] of this.#heads.get(node) ?? []) {
      if ((byOrigin.get(log)?.size ?? 0) >= size) continue;
      throw new Error(`It has signed for fewer entries of the log ${log} than earlier in the audit.`);
    }
    this.#statements.set(node, first);
    this.#heads.set(node, byOrigin);
  }

  async #readPages(node: string): Promise<void> {
    const heads = new Map<string, SignedHeadJson>();
    this.#heads.set(node, heads);
    let after: string | undefined;
    for (let page = 0; page < maxPages; page++) {
      const { items, next } = decode(headsPageSchema, await this.#source.heads(node, after));
      for (const head of items) heads.set(head.origin, head);
      if (next === null) return;
      after = next;
    }
    throw new RangeError(`Expected at most ${maxPages} pages of heads.`);
  }

  #fail(node: string, error: unknown): void {
    const reason = error instanceof z.ZodError ? 'Its response is malformed.' : (error as Error).message;
    this.#failures.set(node, { kind: 'unreachable', node, reason });
  }
}

/** Throws `ZodError` for every malformed response. */
function decode<T>(schema: z.ZodType<T>, response: unknown): T {
  const parsed = safeParse(schema, response);
  if (parsed.success) return parsed.data;
  throw parsed.error;
}
