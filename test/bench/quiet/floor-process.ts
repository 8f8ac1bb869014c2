/**
 * One of the five processes of the floor: `floor-process.ts ROLE FILE PORT…`, with the ports of the processes that it
 * sends to. The environment has the signing key as KEY.
 */
import * as crypto from 'node:crypto';
import { createSocket } from 'node:dgram';
import { constants, openSync, write, writeSync } from 'node:fs';
import { createServer } from 'node:http';
import express from 'express';
import { Pool } from 'undici';
import { announce } from '../proxies/proxy-process.ts';

const [role, file = '', ...rest] = process.argv.slice(2);
const nextPorts = rest.map(Number);
const host = '127.0.0.1';
const pem = process.env['KEY'] ?? '';
const secret = crypto.hash('sha256', pem, 'buffer');
const [nonceBytes, tagBytes, signatureBytes] = [12, 16, 64];
const journal = { blockBytes: 4_096, blocks: 1_024 };

type Respond = (json: string) => void;

if (role === 'gateway') forward((text) => text);
else if (role === 'bff') forward((text) => JSON.stringify(JSON.parse(text)));
else if (role === 'origin') accept();
else replicate();

function forward(convert: (text: string) => string): void {
  const next = new Pool(`http://${host}:${nextPorts[0]}`);
  serve(async (text, respond) => {
    const { body } = await next.request({ method: 'POST', path: '/messages', body: convert(text) });
    respond(await body.text());
  });
}

/** Signs and flushes a message, responds, and sends it to the replicas. */
function accept(): void {
  const key = crypto.createPrivateKey(pem);
  const flush = openJournal();
  const socket = createSocket('udp4').bind(0, host).on('message', unsealed);
  serve((text, respond) => {
    const entry = Buffer.from((JSON.parse(text) as { body: string }).body);
    const id = crypto.hash('sha256', entry, 'buffer');
    const segment = Buffer.concat([crypto.sign(null, id, key), entry]);
    flush(segment, () => {
      respond(JSON.stringify({ id: id.toString('hex') }));
      for (const port of nextPorts) socket.send(sealed(segment), port, host);
    });
  });
}

/** Verifies, flushes and acknowledges each message. */
function replicate(): void {
  const key = crypto.createPublicKey(pem);
  const flush = openJournal();
  const socket = createSocket('udp4').on('message', (datagram, sender) => {
    const segment = unsealed(datagram);
    const signature = segment.subarray(0, signatureBytes);
    const id = crypto.hash('sha256', segment.subarray(signatureBytes), 'buffer');
    if (!crypto.verify(null, id, key, signature)) throw new Error('Expected a valid signature.');
    flush(segment, () => socket.send(sealed(signature), sender.port, host));
  });
  announce(socket.bind(0, host));
}

function serve(handle: (text: string, respond: Respond) => unknown): void {
  // Only the router, as in Grapevine's services.
  const router = express.Router().post('/*path', (request, response) => {
    const chunks: Buffer[] = [];
    const respond: Respond = (json) => response.writeHead(201, { 'content-type': 'application/json' }).end(json);
    request.on('data', (chunk) => chunks.push(chunk)).on('end', () => handle(chunks.join(''), respond));
  });
  const server = createServer((request, response) =>
    router(request as express.Request, response as express.Response, () => response.writeHead(404).end()),
  );
  announce(server.listen(0, host));
}

/** Returns a function that writes through to the disk. The file has its full size, so its metadata does not change. */
function openJournal(): (bytes: Buffer, onFlushed: () => void) => void {
  const descriptor = openSync(file, constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
  writeSync(descriptor, Buffer.alloc(journal.blocks * journal.blockBytes));
  let writes = 0;
  return (bytes, onFlushed) =>
    write(descriptor, bytes, 0, bytes.length, (writes++ % journal.blocks) * journal.blockBytes, (error) => {
      if (error !== null) throw error;
      onFlushed();
    });
}

function sealed(plain: Buffer): Buffer {
  const nonce = crypto.randomBytes(nonceBytes);
  const cipher = crypto.createCipheriv('aes-256-gcm', secret, nonce);
  return Buffer.concat([nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
}

function unsealed(datagram: Buffer): Buffer {
  const decipher = crypto.createDecipheriv('aes-256-gcm', secret, datagram.subarray(0, nonceBytes));
  const plain = decipher.setAuthTag(datagram.subarray(-tagBytes)).update(datagram.subarray(nonceBytes, -tagBytes));
  decipher.final();
  return plain;
}
