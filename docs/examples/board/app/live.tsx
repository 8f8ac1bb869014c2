'use client';
import { connect } from 'grapevine/client';
import { GrapevineProvider, useConnection } from 'grapevine/react';
import { type ReactNode, useState } from 'react';

async function fetchToken(): Promise<string> {
  const response = await fetch('/token', { method: 'POST', signal: AbortSignal.timeout(10_000) });
  if (!response.ok) throw new Error(`The server responded with ${response.status}.`);
  return response.text();
}

interface LiveProps {
  readonly url: string;
  readonly user: string;
  readonly children: ReactNode;
}

/** Gives its children the client of one user. On the server, that client opens nothing. */
export function Live({ url, user, children }: LiveProps) {
  const [provided] = useState(() => {
    const client = connect({ url, subject: user, token: fetchToken });
    return { client, outbox: client.outbox() };
  });
  return (
    <GrapevineProvider {...provided}>
      <Status />
      {children}
    </GrapevineProvider>
  );
}

function Status() {
  const { error } = useConnection();
  return (
    <p role="status">{error && (error.retryable ? 'Offline. Your changes to cards are sent later.' : error.message)}</p>
  );
}
