import type { JobStatus } from 'grapevine/client';
import { useJob } from 'grapevine/react';
import { type OrderProgress, orderQueue, type PlacedOrder, type Receipt } from '../../order.ts';
import { Problem } from '../problem.tsx';

export function OrderCard({ order }: { order: PlacedOrder }) {
  const { status, error } = useJob<Receipt, OrderProgress>(orderQueue, order.jobId);
  return (
    <li>
      <strong>
        {order.quantity} × {order.product}
      </strong>
      <span role="status">{status && describe(status)}</span>
      <progress aria-label="Progress" value={status?.state === 'done' ? 1 : (status?.progress?.done ?? 0)} />
      <Problem error={error} />
    </li>
  );
}

function describe({ state, progress, result, reason }: JobStatus<Receipt, OrderProgress>): string {
  if (state === 'waiting') return 'Waiting for a worker';
  if (state === 'running') return `${progress?.step ?? 'Starting'}…`;
  if (state === 'done') return `Shipped as ${result?.trackingCode}`;
  return `Not shipped: ${reason ?? state}`;
}
