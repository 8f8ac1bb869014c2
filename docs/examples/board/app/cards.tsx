'use client';
import type { StateSnapshot } from 'grapevine/client';
import { useTopicState } from 'grapevine/react';
import { type Card, columns } from '../model.ts';

/** Cards that every user can move. If two move the same one, the last move wins. */
export function Cards({ initial }: { readonly initial: StateSnapshot<Card> }) {
  const { state = new Map<string, never>(), error, set, remove } = useTopicState('cards', { initial });
  const add = (form: FormData) => set(crypto.randomUUID(), { title: String(form.get('title')), column: 'To do' });
  return (
    <section>
      <h2>Tasks</h2>
      {error && <p role="alert">{error.message}</p>}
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
                      <button key={other} type="button" onClick={() => set(id, { ...body, column: other })}>
                        {other}
                      </button>
                    ))}
                  <button type="button" onClick={() => remove(id)}>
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
