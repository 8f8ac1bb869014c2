import { useConnection, useGrapevine } from 'grapevine/react';

export function Welcome() {
  const { session } = useGrapevine();
  const { error } = useConnection();
  return (
    <main className="welcome">
      <h1>Team chat</h1>
      <p>{error?.code === 'SIGNED_OUT' ? 'Your session has ended.' : 'An example application of Grapevine.'}</p>
      <button type="button" className="primary" onClick={() => session.signIn({ prompt: 'login' })}>
        Sign in
      </button>
    </main>
  );
}
