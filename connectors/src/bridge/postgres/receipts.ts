import type { Publication } from '@grapevine/client/connect.ts';
import { z } from 'zod';
import type { ReceiptTopic } from '../incoming/source.ts';
import { type Anchor, type Anchors, anchorOf, anchorsSchema, bigintText, nextAnchor, type RowName } from './anchors.ts';

const receiptSchema = z.object({
  /** Rows that the route has published up to the end of this receipt, including those that the database has lost. */
  count: z.int(),
  before: anchorsSchema,
  server: bigintText,
  /** The turn, id and hash of each row. */
  rows: z.array(z.tuple([bigintText, bigintText, z.string()])),
});

/** Says that some consecutive rows of one server were published. */
export interface Receipt {
  readonly count: number;
  /** The anchors before the first row. */
  readonly before: Anchors;
  readonly rows: readonly Anchor[];
}

/**
 * How many rows the receipts cover: far more than a PostgreSQL replica can be missing. The receipts' keys repeat after
 * that many rows, so that `keep: newest-per-key` limits the topic to some tens of megabytes.
 */
const rememberedRows = 100_000;
/** Receipts in the first page. It is nearly always enough, and covers the batches of two instances. */
const firstPage = 10;
const laterPages = 100;

/**
 * The record of published rows. Unlike the rows' messages, receipts are not erased or replaced, and have none of the
 * rows' content.
 */
export class Receipts {
  readonly #topic: ReceiptTopic;

  constructor(topic: ReceiptTopic) {
    this.#topic = topic;
  }

  /** `count`: see `Receipt`. `rows`: at least one. */
  draft(count: number, before: Anchors, rows: readonly RowName[]): Publication {
    const body = { count, before, server: rows[0]?.server, rows: rows.map(({ turn, id, hash }) => [turn, id, hash]) };
    return { topic: this.#topic.name, key: String(count % rememberedRows), body };
  }

  /** Yields pages that are not empty, each with its newest receipt first. */
  async *newestFirst(signal: AbortSignal): AsyncGenerator<readonly Receipt[]> {
    const { name, grapevine } = this.#topic;
    const options = { newestPerKey: true, signal };
    let page = await grapevine.messages(name, { ...options, last: firstPage });
    let newestCount = 0;
    for (;;) {
      const all = page.messages.flatMap(({ body }) => receiptIn(body) ?? []).reverse();
      newestCount = Math.max(newestCount, ...all.map(({ count }) => count));
      // Older receipts have gaps, because some of their keys were used again.
      const recent = all.filter(({ count }) => count > newestCount - rememberedRows);
      if (recent.length > 0) yield recent;
      if (recent.length < all.length || !page.hasPreviousPage || page.startCursor === undefined) return;
      page = await grapevine.messages(name, { ...options, last: laterPages, before: page.startCursor });
    }
  }
}

/** Ignores a message that is not in the format that bridges write. */
function receiptIn(body: unknown): Receipt | undefined {
  const { data } = receiptSchema.safeParse(body);
  if (data === undefined) return undefined;
  const { count, before, server } = data;
  let anchor = anchorOf(before, server);
  const rows = data.rows.map(([turn, id, hash]) => {
    anchor = nextAnchor(anchor, { server, turn, id, hash });
    return anchor;
  });
  return { count, before, rows };
}
