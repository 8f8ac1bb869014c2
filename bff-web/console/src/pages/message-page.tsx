import { documents } from '@grapevine/client/documents.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { useMemo, useState } from 'preact/hooks';
import { messageAnswerSchema, proofAnswerSchema } from '../api/messages.ts';
import { useMay } from '../api/permissions.ts';
import { useQuery } from '../api/use-query.ts';
import { count, dateAndTime, printable } from '../format.ts';
import { Body } from '../parts/body.tsx';
import { Facts } from '../parts/facts.tsx';
import { EraseDialog } from '../parts/messages/erase-dialog.tsx';
import { Problem } from '../parts/problem.tsx';
import { ShortHash } from '../parts/short-hash.tsx';
import { ProofView } from '../proof/proof-view.tsx';
import { links } from '../route.ts';

/** Shows a message, and verifies the proof that it is in its origin's signed log. */
export function MessagePage({ id }: { readonly id: string }) {
  const { data, problem } = useQuery(messageAnswerSchema, documents.placedMessage, { id });
  const may = useMay();
  const proof = useQuery(proofAnswerSchema, documents.proof, { id });
  const document = proof.data?.inclusionProof;
  const outcome = useMemo(() => (document == null ? undefined : verifyMessageProof(document)), [document]);
  const [erasing, setErasing] = useState(false);
  const [erased, setErased] = useState(false);
  const message = erased ? undefined : data?.message;
  const facts =
    message == null
      ? []
      : ([
          [
            'Topic',
            <a key="topic" class="stranger" href={links.topic(message.topic)}>
              {printable(message.topic)}
            </a>,
          ],
          [
            'Author',
            <span key="author" class="stranger">
              {printable(message.author)}
            </span>,
          ],
          ['Accepted', dateAndTime(message.createdAt)],
          [
            'Content type',
            <span key="type" class="stranger">
              {printable(message.contentType)}
            </span>,
          ],
          [
            'Key',
            message.key === null ? (
              '–'
            ) : (
              <span key="key" class="stranger">
                {printable(message.key)}
              </span>
            ),
          ],
          ['Origin', <ShortHash key="origin" hash={message.origin} what="origin" digits={16} />],
          ['Entry', count(message.seq)],
          ...Object.entries(message.headers ?? {}).map(
            ([name, value]) =>
              [
                `Header ${printable(name)}`,
                <span key={name} class="stranger">
                  {printable(value)}
                </span>,
              ] as const,
          ),
        ] as const);
  return (
    <>
      <section class="card" aria-labelledby="message-title">
        <h1 id="message-title">
          Message <ShortHash hash={id} what="id" digits={16} />
        </h1>
        <Problem problem={problem} />
        {message === null && <p>There is no message with this id.</p>}
        {message != null && (
          <>
            <Facts facts={facts} />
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
        <Problem problem={proof.problem} />
        {outcome !== undefined && !erased && (
          <ProofView document={document} outcome={outcome} shownBody={message?.body} />
        )}
        {erased && <p class="note">Reload the page to verify the position of the erased message.</p>}
        {document === null && <p class="note">No node has this message, so there is no proof.</p>}
      </section>
    </>
  );
}
