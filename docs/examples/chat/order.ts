/** What the order page and the worker agree on. */
import { topicSegment } from 'grapevine/client';

/** The name of the work queue, and of its topic. */
export const orderQueue = 'orders';

/** The list of a user's orders. Users may add to the queue, but not read it, because it has the orders of all. */
export const ordersTopic = (principal: string) => `users/${topicSegment(principal)}/orders`;

export const products = ['Coffee beans', 'Green tea', 'Grape juice'] as const;
export const maxQuantity = 20;

export interface Order {
  readonly product: (typeof products)[number];
  readonly quantity: number;
}

export interface PlacedOrder extends Order {
  readonly jobId: string;
}

export interface OrderProgress {
  readonly step: string;
  /** From 0 to 1. */
  readonly done: number;
}

export interface Receipt {
  readonly trackingCode: string;
}
