import { useEffect, useRef, useState } from 'preact/hooks';
import { type ApiError, apiErrorOf, ask } from '../../api/graphql.ts';
import { useArrivals } from '../../api/use-arrivals.ts';
import { counted, shortId } from '../../format.ts';
import { links } from '../../route.ts';
import { ErrorNotice } from '../error-notice.tsx';
import { Arrivals } from './arrivals.tsx';
import { detectedType, messageOf, type TypedMessage } from './typed-message.ts';

interface PublishFormProps {
  readonly topic: string;
  readonly nodes: readonly string[];
}

/** Publishes a test message and shows when it arrives at each node. */
export function PublishForm({ topic, nodes }: PublishFormProps) {
  const body = useRef<HTMLTextAreaElement>(null);
  const [sent, setSent] = useState<{ readonly id: string; readonly tookMs: number } | undefined>();
  const [problem, setProblem] = useState<ApiError | undefined>();
  const [typed, setTyped] = useState<TypedMessage>({ body: '', contentType: '', key: '', headers: '' });
  const field = (name: keyof TypedMessage) => ({
    value: typed[name],
    spellcheck: false,
    onInput: ({ currentTarget: { value } }: { readonly currentTarget: { readonly value: string } }) =>
      setTyped((before) => ({ ...before, [name]: value })),
  });
  const [busy, setBusy] = useState(false);
  const { watched, arrivals, follow } = useArrivals(topic);
  useEffect(() => body.current?.focus(), []);
  const publish = async (): Promise<void> => {
    const message = messageOf(typed);
    if (typeof message === 'string') return setProblem({ message, code: '', retryable: false });
    const startedMs = performance.now();
    const { publish: result } = await ask('publish', { input: { topic, ...message } });
    follow(result.message.id);
    setSent({ id: result.message.id, tookMs: performance.now() - startedMs });
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    setBusy(true);
    setProblem(undefined);
    setSent(undefined);
    publish()
      .catch((error: unknown) => setProblem(apiErrorOf(error)))
      .finally(() => setBusy(false));
  };
  return (
    <>
      <form class="publish" onSubmit={submit}>
        <label>
          Test message
          <textarea ref={body} rows={3} {...field('body')} />
        </label>
        <label>
          Headers
          <textarea rows={3} placeholder="name=value, one in each line" {...field('headers')} />
        </label>
        <label>
          Content type
          <input placeholder={`${detectedType(typed.body)} (detected)`} {...field('contentType')} />
        </label>
        <label>
          Key
          <input placeholder="none" {...field('key')} />
        </label>
        <button type="submit" class="primary" disabled={busy}>
          Publish
        </button>
      </form>
      <p class="note">
        Watched on {watched.size} of {counted(nodes.length, 'node')}. For a new message, its arrival at each node is
        shown.
      </p>
      <ErrorNotice problem={problem} />
      {sent !== undefined && (
        <div class="sent" aria-live="polite">
          <p>
            <a href={links.message(sent.id)}>
              <code>{shortId(sent.id)}…</code>
            </a>{' '}
            was accepted after {sent.tookMs.toFixed(0)} ms, measured in this browser. It arrived at:
          </p>
          <Arrivals nodes={nodes} seen={arrivals} />
        </div>
      )}
    </>
  );
}
