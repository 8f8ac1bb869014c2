'use client';
import type { StateSnapshot } from 'grapevine/client';
import { useTopicState } from 'grapevine/react';
import { useState } from 'react';
import { type Card, columns } from '../model.ts';

/** Cards that every user can move. A move changes only the column, and does not bring back a removed card. */
export function Cards({ initial }: { readonly initial: StateSnapshot<Card> }) {
  const { state = new Map<string, never>(), error, set, update } = useTopicState('cards', { initial });
  const [failure, setFailure] = useState<Error>();
  const add = (form: FormData) => set(crypto.randomUUID(), { title: String(form.get('title')), column: 'To do' });
  const change = (id: string, next: (card: Card) => Card | '') =>
    update(id, (old) => (old === undefined ? '' : next(old.body))).then(() => setFailure(undefined), setFailure);
  const problem = error ?? failure;
  return (
    <section>
      <h2>Tasks</h2>
      {problem && <p role="alert">{problem.message}</p>}
      <form action={add}>
        <input name="title" aria-label="New card" placeholder="New card" required />
        <button type="submit">Add</button>
      </form>
      <div className="columns">
        {columns.map((column) => (
          <ul key={column} aria-label={column}>
            {[...state]
              .filter(([, { body }]) => body.column === column)
              .map(([id, { body, isWaiting }]) => (
                <li key={id} aria-busy={isWaiting}>
                  <span>{body.title}</span>
                  {columns
                    .filter((other) => other !== column)
                    .map((other) => (
                      <button
                        key={other}
                        type="button"
                        disabled={isWaiting}
                        onClick={() => change(id, (card) => ({ ...card, column: other }))}
                      >
                        {other}
                      </button>
                    ))}
                  <button type="button" disabled={isWaiting} onClick={() => change(id, () => '')}>
                    Remove
                  </button>
                </li>
              ))}
          </ul>
        ))}
      </div>
    </section>
  );
}
