import { readProof } from '@grapevine/client/reading/proofs.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { useMemo, useState } from 'preact/hooks';
import { send } from '../api/graphql.ts';
import type { Message } from '../api/messages.ts';
import { useMay } from '../api/permissions.ts';
import { useQuery, useRead } from '../api/use-query.ts';
import { count, dateAndTime, printable } from '../format.ts';
import { Body } from '../parts/body.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { type Fact, Facts } from '../parts/facts.tsx';
import { EraseDialog } from '../parts/messages/erase-dialog.tsx';
import { ShortHash } from '../parts/short-hash.tsx';
import { Untrusted } from '../parts/untrusted.tsx';
import { ProofView } from '../proof/proof-view.tsx';
import { links } from '../route.ts';

/** Shows a message, and verifies the proof that it is in its origin's signed log. */
export function MessagePage({ id }: { readonly id: string }) {
  const { data, problem } = useQuery('message', { id });
  const may = useMay();
  const proof = useRead(() => readProof((query) => send(query, { id })), 'proof', { id });
  const document = proof.data;
  const outcome = useMemo(() => {
    if (document == null || (data === undefined && problem === undefined)) return undefined;
    return verifyMessageProof(document, { id, message: data?.message ? shownFields(data.message) : undefined });
  }, [id, document, data, problem]);
  const [erasing, setErasing] = useState(false);
  const [erased, setErased] = useState(false);
  const message = erased ? undefined : data?.message;
  return (
    <>
      <section class="card" aria-labelledby="message-title">
        <h1 id="message-title">
          Message <ShortHash hash={id} what="id" digits={16} />
        </h1>
        <ErrorNotice problem={problem} />
        {data === undefined && problem === undefined && <p class="note">Loading…</p>}
        {message === null && <p>There is no message with this id in the topics that you may read.</p>}
        {message != null && (
          <>
            <Facts facts={factsOf(message)} />
            <h2>Body</h2>
            <Body text={message.body} />
            {may('messages:erase', message.topic) && (
              <div class="actions">
                <button type="button" onClick={() => setErasing(true)}>
                  Erase…
                </button>
              </div>
            )}
          </>
        )}
        {erased && (
          <p role="status">The message has been erased. Nodes that are away now erase it when they come back.</p>
        )}
        {erasing && (
          <EraseDialog
            id={id}
            onClose={(done) => {
              setErasing(false);
              setErased(done || erased);
            }}
          />
        )}
      </section>
      <section class="card" aria-labelledby="proof-title">
        <h2 id="proof-title">Inclusion proof</h2>
        {proof.problem?.message !== problem?.message && <ErrorNotice problem={proof.problem} />}
        {outcome !== undefined && !erased && <ProofView document={document} outcome={outcome} />}
        {erased && <p class="note">Reload the page to verify the erasure.</p>}
        {document === null && <p class="note">There is no proof without a message.</p>}
      </section>
    </>
  );
}

/** Names every field, so that a field that is missing from the response is compared too. */
function shownFields({ id, topic, author, createdAt, contentType, key, origin, seq, headers, body }: Message): Message {
  return { id, topic, author, createdAt, contentType, key, origin, seq, headers, body };
}

function factsOf({ topic, author, createdAt, contentType, key, origin, seq, headers }: Message): Fact[] {
  const link = (
    <a class="stranger" href={links.topic(topic)}>
      {printable(topic)}
    </a>
  );
  return [
    ['Topic', link],
    ['Author', <Untrusted key="author" text={author} />],
    ['Published', dateAndTime(createdAt)],
    ['Content type', <Untrusted key="type" text={contentType} />],
    ['Key', <Untrusted key="key" text={key ?? '–'} />],
    ['Origin', <ShortHash key="origin" hash={origin} what="origin" digits={16} />],
    ['Entry', count(seq)],
    ...Object.entries(headers ?? {}).map(
      ([name, value]): Fact => [`Header ${printable(name)}`, <Untrusted key={name} text={value} />],
    ),
  ];
}
