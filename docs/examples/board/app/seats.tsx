'use client';
import type { StateSnapshot } from 'grapevine/client';
import { useGrapevine, useTopicState } from 'grapevine/react';
import { useState } from 'react';
import { type Sale, seatCents, seats } from '../model.ts';

/** Seats that only one user can get. The worker decides, and publishes each sale. */
export function Seats({ initial, user }: { readonly initial: StateSnapshot<Sale>; readonly user: string }) {
  const { state } = useTopicState('sales', { initial });
  return (
    <section>
      <h2>Seats</h2>
      <div className="seats">
        {seats.map((seat) => (
          <Seat key={seat} seat={seat} user={user} buyer={state?.get(seat)?.body.buyer} />
        ))}
      </div>
    </section>
  );
}

interface SeatProps {
  readonly seat: string;
  readonly user: string;
  readonly buyer: string | undefined;
}

function Seat({ seat, user, buyer }: SeatProps) {
  const bookings = useGrapevine().queue('bookings');
  const [outcome, setOutcome] = useState<'waiting' | 'yours' | 'too late' | 'failed'>();
  async function book(): Promise<void> {
    setOutcome('waiting');
    const job = await bookings.add({ cents: seatCents }, { key: seat, acks: 2 });
    setOutcome((await job.result()).buyer === user ? 'yours' : 'too late');
  }
  return (
    <button
      type="button"
      className={buyer === user ? 'own' : undefined}
      disabled={buyer !== undefined || outcome === 'waiting'}
      onClick={() => book().catch(() => setOutcome('failed'))}
    >
      {seat} <small>{outcome ?? buyer}</small>
    </button>
  );
}
