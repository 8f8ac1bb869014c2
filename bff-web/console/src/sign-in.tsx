import { useRef } from 'preact/hooks';
import { refusal, signIn } from './api/session.ts';
import { printable } from './format.ts';

export function SignIn() {
  const input = useRef<HTMLInputElement>(null);
  const why = refusal();
  const submit = (event: Event): void => {
    event.preventDefault();
    const given = input.current?.value.trim() ?? '';
    if (given !== '') signIn(given);
  };
  return (
    <main class="sign-in">
      <form class="card" onSubmit={submit}>
        <h1>Grapevine console</h1>
        <p>
          To sign in, open the link that the cluster prints when it starts. For a token that can open every page and
          change nothing, run <code>grapevine token --scope 'cluster:read cluster:inspect messages:read'</code>.
        </p>
        {why !== undefined && (
          <p class="problem" role="alert">
            {printable(why)}
          </p>
        )}
        <label for="token">Operator’s token</label>
        <input ref={input} id="token" type="password" autoComplete="off" spellcheck={false} required />
        <p class="note">It needs cluster:read. It is deleted when this tab closes.</p>
        <button type="submit" class="primary">
          Show the cluster
        </button>
      </form>
    </main>
  );
}
