/**
 * socket.io as its guide sets it up: a JWT for each connection, and a room for each topic. The arguments are the
 * secret in hex, and optionally the URL of a store.
 */
import { randomUUID } from 'node:crypto';
import { createServer, type Server } from 'node:http';
import { json } from 'node:stream/consumers';
import { jwtVerify } from 'jose';
import { announce } from '../proxies/proxy-process.ts';
import { rival } from '../rivals.ts';
import { connectToStore } from './store-clients.ts';

interface IoSocket {
  readonly handshake: { readonly auth: { readonly token: string } };
  on(event: 'join', listener: (rooms: string[], acknowledge: () => void) => void): void;
  join(rooms: string[]): void;
}
interface Io {
  use(middleware: (socket: IoSocket, next: (error?: unknown) => void) => void): void;
  on(event: 'connection', listener: (socket: IoSocket) => void): void;
  to(room: string): { emit(event: string, message: object): void };
}
const socketIo = rival('socket.io') as { Server: new (server: Server, options: object) => Io };

interface Message {
  readonly topic: string;
  readonly body: string;
}

const [, , secretHex = '', storeUrl] = process.argv;
const secret = Buffer.from(secretHex, 'hex');
const deliver = (message: Message): void => io.to(message.topic).emit('message', message);
const store = storeUrl && (await connectToStore(storeUrl, (stored) => deliver(JSON.parse(stored))));

/** By token. Grapevine's gateway also verifies a token only once. */
const authors = new Map<string, string | undefined>();
async function authorOf(authorization = ''): Promise<string | undefined> {
  const token = authorization.slice('Bearer '.length);
  if (!authors.has(token)) authors.set(token, (await jwtVerify(token, secret)).payload.sub);
  return authors.get(token);
}

const server = createServer(async (request, response) => {
  const author = await authorOf(request.headers.authorization);
  const { topic, body } = (await json(request)) as Message;
  const message = { id: randomUUID(), topic, author, createdAt: new Date().toISOString(), body };
  if (store) await store(JSON.stringify(message));
  else deliver(message);
  response.end(JSON.stringify({ id: message.id }));
});
const io = new socketIo.Server(server, { transports: ['websocket'] });
io.use((socket, next) => void jwtVerify(socket.handshake.auth.token, secret).then(() => next(), next));
io.on('connection', (socket) =>
  socket.on('join', (rooms, acknowledge) => {
    socket.join(rooms);
    acknowledge();
  }),
);
announce(server.listen(0, '127.0.0.1'));
