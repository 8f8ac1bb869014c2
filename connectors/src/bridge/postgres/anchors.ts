/**
 * How far a route has come in an outbox. The rows that one server wrote are published in the order of `turn` and `id`,
 * and the last published row is the *anchor* of that server. A table that still has an anchor continues the history in
 * which it was published, so the rows before the anchor are published too.
 */
import { z } from 'zod';

/** A `bigint` of PostgreSQL. It is safe to write into a statement. */
export const bigintText = z.string().regex(/^-?\d{1,19}$/);

export const anchorsSchema = z.array(
  z.object({
    server: bigintText,
    turn: bigintText,
    id: bigintText,
    /** `hashOfRow`. After a failover, another row can have the same server, turn and id. */
    hash: z.string(),
    /**
     * The highest id of the server's rows up to the anchor. A row before the anchor with a higher id was never read.
     */
    maxId: bigintText,
  }),
);
export type Anchor = Readonly<z.output<typeof anchorsSchema>[number]>;
/** At most one per server. */
export type Anchors = readonly Anchor[];
export type RowName = Omit<Anchor, 'maxId'>;

/** The anchors of the JSON in `$1`, as a table. */
export const anchorsTable = `jsonb_to_recordset($1::jsonb)
  AS anchor (server bigint, turn bigint, id bigint, hash text, "maxId" bigint)`;
/** 64 bits of the one column that no update, migration or restore changes. */
export const hashOfRow = 'left(md5(uuid::text), 16)';
/** Whether `table` has the row `anchor`. */
export const hasAnchor = (table: string): string =>
  `EXISTS (SELECT FROM ${table}
           WHERE (server, turn, id) = (anchor.server, anchor.turn, anchor.id) AND ${hashOfRow} = anchor.hash)`;

export function anchorOf(anchors: Anchors, server: string): Anchor | undefined {
  return anchors.find((anchor) => anchor.server === server);
}

/** Returns the anchor of a server after its next row was published. */
export function nextAnchor(before: Anchor | undefined, { server, turn, id, hash }: RowName): Anchor {
  const maxId = before !== undefined && BigInt(before.maxId) > BigInt(id) ? before.maxId : id;
  return { server, turn, id, hash, maxId };
}

/** Returns the last anchor of each server. */
export function furthest(anchors: Iterable<Anchor>): Anchors {
  const byServer = new Map<string, Anchor>();
  for (const anchor of anchors) {
    const other = byServer.get(anchor.server);
    if (other === undefined || isAfter(anchor, other)) byServer.set(anchor.server, anchor);
  }
  return [...byServer.values()];
}

function isAfter(a: Anchor, b: Anchor): boolean {
  return a.turn === b.turn ? BigInt(a.id) > BigInt(b.id) : BigInt(a.turn) > BigInt(b.turn);
}

/** A condition for the rows up to these anchors. */
export function rowsUpTo(anchors: Anchors): string {
  const parts = anchors.map(({ server, turn, id }) => `server = ${server} AND (turn, id) <= (${turn}, ${id})`);
  return `(${parts.join(' OR ') || 'false'})`;
}
