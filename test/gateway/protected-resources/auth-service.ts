/** The service that generated routes ask by `forwardAuth`. */
import type { RequestHandler } from '../support/recording-upstream.ts';

/** The path `/members` admits only requests with this cookie. The path `/everyone` admits all. */
export const memberCookie = 'member=yes';

/** The header in which the service names the user. Clients put `forgedUser` into it. */
export const userHeader = 'x-auth-user';
export const forgedUser = 'forged';

export const admitOrRefuse: RequestHandler = ({ url, headers }, response) => {
  if (headers.cookie === memberCookie) response.writeHead(200, { [userHeader]: 'member' }).end();
  else response.writeHead(url === '/everyone' ? 204 : 401).end();
};
