import { connect } from 'grapevine/client';
import { gatewayUrl, signToken } from '../server/access.ts';
import { currentUser } from '../server/user.ts';
import { Cards } from './cards.tsx';
import { Live } from './live.tsx';
import { Seats } from './seats.tsx';

/** Runs on the server, which reads as the user. The browser continues from there. */
export default async function Page() {
  const user = await currentUser();
  if (user === undefined) return <SignIn />;
  const grapevine = connect({ url: gatewayUrl(), token: await signToken(user, 'user') });
  const [cards, sales] = await Promise.all([grapevine.state('cards'), grapevine.state('sales')]);
  return (
    <main>
      <form action="/session" method="post" className="top">
        <h1>Summer concert</h1>
        <button type="submit">Sign out {user}</button>
      </form>
      <Live key={user} url={gatewayUrl()} user={user}>
        <Cards initial={cards.snapshot()} />
        <Seats initial={sales.snapshot()} user={user} />
      </Live>
    </main>
  );
}

function SignIn() {
  return (
    <main>
      <form action="/session" method="post" className="top">
        <h1>Summer concert</h1>
        <input name="user" aria-label="Your name" placeholder="Your name" pattern="\w{1,20}" required />
        <button type="submit">Sign in</button>
      </form>
    </main>
  );
}
