import type { User } from 'grapevine/client';
import { useGrapevine, useMessages } from 'grapevine/react';
import { maxQuantity, type Order, orderQueue, products } from '../../order.ts';
import { Problem, useAction } from '../problem.tsx';
import { ordersTopic } from '../topics.ts';
import { OrderCard, type PlacedOrder } from './order-card.tsx';
import './orders.css';

export function Orders({ user }: { user: User }) {
  const grapevine = useGrapevine();
  const orders = useMessages<PlacedOrder>(ordersTopic(user), { pageSize: 10 });
  const { run, error } = useAction();

  async function place(form: FormData) {
    const order = { product: form.get('product'), quantity: Number(form.get('quantity')) } as Order;
    const job = await grapevine.queue(orderQueue).add(order);
    // With the id of the job, the user can follow it after a reload, and on other devices.
    await orders.send({ ...order, jobId: job.id });
  }

  return (
    <>
      <h1>Orders</h1>
      <div className="orders">
        <form action={(form) => run(place(form))}>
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
          <button type="submit" className="primary">
            Place order
          </button>
        </form>
        <Problem error={error ?? orders.error} />
        <ul aria-label="Your orders">
          {orders.messages.toReversed().map(({ id, body }) => (
            <OrderCard key={id} order={body} />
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
