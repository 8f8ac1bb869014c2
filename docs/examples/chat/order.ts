/** What the order page and the worker agree on. */

/** The name of the work queue, and of its topic. */
export const orderQueue = 'orders';

export const products = ['Coffee beans', 'Green tea', 'Grape juice'] as const;
export const maxQuantity = 20;

export interface Order {
  readonly product: (typeof products)[number];
  readonly quantity: number;
}

export interface OrderProgress {
  readonly step: string;
  /** From 0 to 1. */
  readonly done: number;
}

export interface Receipt {
  readonly trackingCode: string;
}
