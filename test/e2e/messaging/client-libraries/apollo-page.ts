/** Shows the messages of `rooms/lobby` in the title of a page. The token is in its address. */
import * as apollo from '@apollo/client';
import { apolloRooms } from './apollo-room.ts';

declare const location: { readonly origin: string; readonly hash: string };
declare const document: { title: string };

const { open } = apolloRooms(apollo, location.origin, location.hash.slice(1));
open('rooms/lobby', (bodies) => {
  document.title = bodies.join();
}).follow();
