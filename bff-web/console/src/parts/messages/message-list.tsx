import type { Message } from '../../api/messages.ts';
import { dateAndTime, excerpt, printable, shortId } from '../../format.ts';
import { links } from '../../route.ts';
import { Untrusted } from '../untrusted.tsx';

/** Characters of a body to show. */
const shownCharacters = 400;

/** Messages, newest first. */
export function MessageList({ messages }: { readonly messages: readonly Message[] }) {
  return (
    <ol class="messages">
      {messages.map(({ id, author, body, createdAt, key }) => (
        <li key={id}>
          <p class="about">
            <a href={links.message(id)}>
              <code>{shortId(id)}…</code>
            </a>
            <time dateTime={createdAt}>{dateAndTime(createdAt)}</time>
            <Untrusted text={author} />
            {key !== null && <span class="stranger">key {printable(key)}</span>}
          </p>
          <pre class="stranger">{excerpt(body, shownCharacters)}</pre>
        </li>
      ))}
    </ol>
  );
}
