import type { User } from 'grapevine/client';
import { useGrapevine, useMessages } from 'grapevine/react';
import { useActionState } from 'react';
import { maxQuantity, type Order, orderQueue, ordersTopic, type PlacedOrder, products } from '../../order.ts';
import { Problem } from '../problem.tsx';
import { OrderCard } from './order-card.tsx';
import './orders.css';

export function Orders({ user }: { user: User }) {
  const grapevine = useGrapevine();
  const orders = useMessages<PlacedOrder>(ordersTopic(user.id), { pageSize: 10 });
  // One write places the order. The worker adds it to the list, even if this page is closed at once.
  const [error, place, isPlacing] = useActionState<Error | undefined, FormData>(async (_error, form) => {
    const order = { product: form.get('product'), quantity: Number(form.get('quantity')) } as Order;
    try {
      await grapevine.queue(orderQueue).add(order);
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }, undefined);

  return (
    <>
      <title>Orders · Team chat</title>
      <h1>Orders</h1>
      <div className="orders">
        <form action={place} onSubmit={(event) => isPlacing && event.preventDefault()}>
          <label>
            Product
            <select name="product">
              {products.map((product) => (
                <option key={product}>{product}</option>
              ))}
            </select>
          </label>
          <label>
            Quantity
            <input name="quantity" type="number" min={1} max={maxQuantity} defaultValue={1} required />
          </label>
          <button type="submit" className="primary" aria-disabled={isPlacing}>
            {isPlacing ? 'Placing…' : 'Place order'}
          </button>
        </form>
        <Problem error={error ?? orders.error} />
        <ul aria-label="Your orders">
          {orders.messages.toReversed().map(({ body }) => (
            <OrderCard key={body.jobId} order={body} />
          ))}
        </ul>
        {orders.hasOlder && (
          <button type="button" onClick={orders.loadOlder}>
            Show older orders
          </button>
        )}
      </div>
    </>
  );
}
