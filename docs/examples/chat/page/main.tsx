import { connect } from 'grapevine/client';
import { GrapevineProvider } from 'grapevine/react';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { App } from './app.tsx';
import './page.css';

// No token: the gateway keeps the user's session in a cookie.
const grapevine = connect({ url: location.origin });
const outbox = grapevine.outbox();

createRoot(document.getElementById('app') as HTMLElement).render(
  <StrictMode>
    <GrapevineProvider client={grapevine} outbox={outbox}>
      <App />
    </GrapevineProvider>
  </StrictMode>,
);
