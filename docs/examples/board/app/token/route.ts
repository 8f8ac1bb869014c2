import { signToken } from '../../server/access.ts';
import { currentUser } from '../../server/user.ts';

/** Responds with a token for the user, or with an empty text if none is signed in. */
export async function POST(): Promise<Response> {
  const user = await currentUser();
  return new Response(user && (await signToken(user, 'user')));
}
