/**
 * The gateway of the usual stack: verifies tokens, limits rates, breaks the circuit to a failing BFF, and writes an
 * access log. Arguments: URL of the BFF, and the secret of the tokens.
 */
import { createSecretKey, type KeyObject } from 'node:crypto';
import { Agent } from 'node:http';
import type { Socket } from 'node:net';
import express, { type RequestHandler } from 'express';
import { createProxyMiddleware } from 'http-proxy-middleware';
import { pino } from 'pino';
import { announce } from '../proxies/proxy-process.ts';
import { rival } from '../rivals.ts';

const { jwtVerify } = rival('jose') as {
  jwtVerify(
    token: string,
    key: KeyObject,
    options: object,
  ): Promise<{ readonly payload: { readonly sub?: string; readonly scope?: string } }>;
};
const { RateLimiterMemory } = rival('rate-limiter-flexible') as {
  RateLimiterMemory: new (options: object) => { consume(key: string): Promise<unknown> };
};
const CircuitBreaker = rival('opossum') as new (
  action: (...args: Parameters<RequestHandler>) => Promise<void>,
  options: object,
) => { fire(...args: Parameters<RequestHandler>): Promise<void> };

const [target = '', secret = ''] = process.argv.slice(2);
const key = createSecretKey(secret, 'base64url');
const verify = (token: string) => jwtVerify(token, key, { issuer: 'grapevine', audience: 'grapevine' });
const limiter = new RateLimiterMemory({ points: 10_000_000, duration: 1 });
const log = pino({ base: null }, pino.destination({ sync: false, minLength: 4_096 }));

const proxy = createProxyMiddleware({ target, changeOrigin: true, agent: new Agent({ keepAlive: true }) });
const breaker = new CircuitBreaker(
  (request, response, next) =>
    new Promise((resolve, reject) => {
      response.once('close', () => {
        if (response.statusCode < 500) resolve();
        else reject(new Error(`The BFF responded with ${response.statusCode}.`));
      });
      void proxy(request, response, next);
    }),
  { timeout: 30_000, errorThresholdPercentage: 50, resetTimeout: 5_000 },
);

const app = express();
app.disable('x-powered-by');
app.use((request, response, next) => {
  const started = performance.now();
  response.once('finish', () => {
    const { method, originalUrl: url } = request;
    log.info({
      method,
      url,
      status: response.statusCode,
      ms: performance.now() - started,
      user: response.locals['user'],
    });
  });
  next();
});
app.use(async (request, response, next) => {
  try {
    const token = request.get('authorization')?.replace(/^Bearer /, '') ?? '';
    const { payload } = await verify(token);
    response.locals['user'] = payload.sub;
    request.headers['x-user'] = payload.sub ?? '';
    request.headers['x-scope'] = payload.scope ?? '';
  } catch {
    response.status(401).json({ error: 'unauthenticated' });
    return;
  }
  next();
});
app.use(async (_request, response, next) => {
  try {
    await limiter.consume(String(response.locals['user']));
  } catch {
    response.status(429).json({ error: 'too many requests' });
    return;
  }
  next();
});
app.use((request, response, next) => {
  breaker.fire(request, response, next).catch(() => {
    if (!response.headersSent) response.status(503).json({ error: 'unavailable' });
  });
});
const server = app.listen(0, '127.0.0.1');
// Browsers cannot set headers of a WebSocket, so its token is among its subprotocols.
server.on('upgrade', (request, socket: Socket, head) => {
  const [, token = ''] = /bearer\.([^\s,]+)/.exec(request.headers['sec-websocket-protocol'] ?? '') ?? [];
  verify(token).then(
    () => proxy.upgrade(request, socket, head),
    () => socket.destroy(),
  );
});
announce(server);
