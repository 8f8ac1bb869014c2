import { useLayoutEffect, useState } from 'preact/hooks';
import { onSession, token } from './api/session.ts';
import { Shell } from './shell.tsx';
import { SignIn } from './sign-in.tsx';

/** The whole console, or the sign-in form if there is no token. */
export function Console() {
  const [given, setGiven] = useState(token);
  // Listens before the page is painted, so that no change of the token is missed.
  useLayoutEffect(() => onSession(() => setGiven(token())), []);
  return given === null ? <SignIn /> : <Shell key={given} />;
}
