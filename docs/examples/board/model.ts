/** What the pages and the worker agree on. Every call and hook takes its types from here. */
import 'grapevine/client';

export const columns = ['To do', 'Doing', 'Done'] as const;

export interface Card {
  readonly title: string;
  readonly column: (typeof columns)[number];
}

export interface Sale {
  readonly buyer: string;
}

export const seats = [...'ABCDEFGHIJ'].flatMap((row) => Array.from({ length: 10 }, (_, i) => `${row}${i + 1}`));
export const seatCents = 2_500;

declare module 'grapevine/client' {
  interface TopicTypes {
    /** The key is the id of a card. All users share the keys. */
    cards: Card;
    /** The key is a seat. Only the worker writes here. */
    sales: Sale;
  }
  interface QueueTypes {
    /** The key is a seat, and the body has the price that the user has seen. */
    bookings: { body: { readonly cents: number }; result: Sale };
  }
}
