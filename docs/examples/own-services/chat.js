// One instance of a socket.io server behind the gateway.
import { createServer } from 'node:http';
import process from 'node:process';
import { identityVerifier } from 'grapevine/server';
import { Server } from 'socket.io';

const { GATEWAY = 'http://127.0.0.1:8080', PORT = '4001' } = process.env;
const identify = identityVerifier({ gateway: GATEWAY, upstream: 'chat' });
const server = createServer();
const io = new Server(server);

io.use((socket, next) => {
  identify(socket.handshake).then((caller) => {
    socket.data.caller = caller;
    next();
  }, next);
});
io.on('connection', (socket) => {
  socket.on('say', (text, reply) => reply?.(`${socket.data.caller.subject} said ${text}`));
});

server.listen(Number(PORT), '127.0.0.1', () => console.log(`The chat listens on port ${PORT}.`));
