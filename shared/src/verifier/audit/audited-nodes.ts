import { z } from 'zod';
import { auditNodeSchema, headsPageSchema, type PrefixProof, prefixProofSchema } from '../../contracts/audit.ts';
import type { SignedHeadJson } from '../../contracts/node-api.ts';
import type { AuditSource } from './audit-source.ts';
import type { Unreachable } from './report.ts';

/** The largest list of members. */
const nodesSchema = z.array(auditNodeSchema).max(4_096);
/** Ends the audit of a node that returns pages for ever. A cluster gets one further log for each node that is replaced. */
const maxPages = 1_000;

/** The nodes of a cluster during one audit. A node that has failed once is not asked again. */
export class AuditedNodes {
  readonly names: readonly string[];
  readonly #source: AuditSource;
  readonly #heads = new Map<string, Map<string, SignedHeadJson>>();
  readonly #failures = new Map<string, Unreachable>();

  private constructor(source: AuditSource, names: readonly string[]) {
    this.#source = source;
    this.names = names;
  }

  /** Reads the heads of all nodes. Throws if there is no list of nodes. */
  static async read(source: AuditSource): Promise<AuditedNodes> {
    const names = new Set(
      nodesSchema
        .min(1)
        .parse(await source.nodes())
        .map(({ name }) => name),
    );
    const nodes = new AuditedNodes(source, [...names]);
    for (const name of names) await nodes.#ask(name, () => nodes.#readHeads(name));
    return nodes;
  }

  get failures(): readonly Unreachable[] {
    return [...this.#failures.values()];
  }

  /** The nodes that have responded to every request so far. */
  get responding(): readonly string[] {
    return this.names.filter((name) => !this.#failures.has(name));
  }

  /** The logs of which any node has returned a head. */
  get origins(): readonly string[] {
    return [...this.#heads.keys()];
  }

  /** Returns the head that a node has returned, unverified. */
  head(node: string, origin: string): SignedHeadJson | undefined {
    return this.#heads.get(origin)?.get(node);
  }

  /** Returns a proof, unverified; undefined if the node fails. */
  proof(node: string, origin: string, from: number, to: number): Promise<PrefixProof | undefined> {
    return this.#ask(node, async () => prefixProofSchema.parse(await this.#source.proof(node, origin, from, to)));
  }

  async #readHeads(node: string): Promise<void> {
    let after: string | undefined;
    for (let page = 0; page < maxPages; page++) {
      const { items, next } = headsPageSchema.parse(await this.#source.heads(node, after));
      for (const head of items)
        this.#heads.set(head.origin, (this.#heads.get(head.origin) ?? new Map()).set(node, head));
      if (next === null) return;
      after = next;
    }
    throw new RangeError(`Expected at most ${maxPages} pages of heads.`);
  }

  async #ask<Result>(node: string, request: () => Promise<Result>): Promise<Result | undefined> {
    try {
      return await request();
    } catch (error) {
      const reason = error instanceof z.ZodError ? 'Its response is malformed.' : (error as Error).message;
      this.#failures.set(node, { kind: 'unreachable', node, reason });
      return undefined;
    }
  }
}
