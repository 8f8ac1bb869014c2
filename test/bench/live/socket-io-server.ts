/**
 * socket.io as its guide sets it up: a JWT for each connection, and a room for each topic. The argument is the secret,
 * in hex.
 */
import { randomUUID } from 'node:crypto';
import { createServer, type Server } from 'node:http';
import { json } from 'node:stream/consumers';
import { jwtVerify } from 'jose';
import { announce } from '../proxies/proxy-process.ts';
import { rival } from '../rivals.ts';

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

const secret = Buffer.from(process.argv[2] ?? '', 'hex');
const server = createServer(async (request, response) => {
  const { topic, body } = (await json(request)) as { topic: string; body: string };
  io.to(topic).emit('message', {
    id: randomUUID(),
    topic,
    author: 'mobile',
    createdAt: new Date().toISOString(),
    body,
  });
  response.end('{}');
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
