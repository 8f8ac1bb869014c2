import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { join, posix, relative } from 'node:path';
import express, { type ErrorRequestHandler, type Request, type RequestHandler } from 'express';
import { userHeader } from '../auth-service.ts';
import { allPaths, defaultSite, type Path, segmentsOf, sites, textOf } from '../site-map.ts';
import type { RealServer } from './real-server.ts';
import { SiteFolder } from './site-folder.ts';

/** Express with its default settings: a handler for each path, handlers with parameters, and then static files. */
export async function startExpress(parent: string): Promise<RealServer> {
  const app = express();
  app.use((request, response, next) => {
    response.set({ 'x-served-site': siteOf(request), 'x-served-method': request.method });
    response.set('x-served-route', request.get('x-route'));
    response.set('x-served-depth', request.get('depth') ?? '');
    response.set({ 'x-served-user': usersOf(request), 'cache-control': 'max-age=60' });
    next();
  });
  app.use(removePrefix);
  for (const path of [...allPaths, ['users', ':id'], ['users', ':id', 'orders']]) app.all(textOf(path), serve(path));
  app.use(serveFiles(new SiteFolder(parent)));
  app.use(refuse);
  const server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    name: 'express',
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await once(server.close(), 'close');
    },
  };
}

/** Like gunicorn and FastAPI, this removes the prefix below which it is served, unless it has such a path itself. */
const removePrefix: RequestHandler = (request, _response, next) => {
  const prefix = request.get('script_name') ?? request.get('x-script-name') ?? request.get('x-forwarded-prefix') ?? '';
  const isOwnPath = allPaths.some((path) => textOf(path) === prefix);
  if (!isOwnPath && request.url.startsWith(`${prefix}/`)) request.url = request.url.slice(prefix.length);
  next();
};

function siteOf({ hostname }: Request): string {
  return sites.find((site) => site === hostname?.toLowerCase()) ?? defaultSite;
}

function usersOf({ headers }: Request): string {
  const variableOf = (name: string): string => name.replace(/\W/g, '_');
  const names = Object.keys(headers).filter((name) => variableOf(name) === variableOf(userHeader));
  return names.map((name) => headers[name]).join();
}

function serve(pattern: Path): RequestHandler {
  return (request, response) => {
    const path = pattern.map((segment) => (segment === ':id' ? String(request.params['id']) : segment));
    const destination = request.get('destination');
    if (destination !== undefined && ['COPY', 'MOVE'].includes(request.method)) {
      const { pathname } = new URL(destination, `http://${defaultSite}${request.path}`);
      response.set('x-served-destination', encoded(segmentsOf(posix.normalize(decodeURIComponent(pathname)))));
    }
    response.set('x-served-path', encoded(path)).end();
  };
}

function serveFiles(folder: SiteFolder): RequestHandler {
  const bySite = new Map(
    sites.map((site) => {
      const root = join(folder.path, site);
      const handler = express.static(root, {
        setHeaders: (response, file) => response.setHeader('x-served-path', encoded(segmentsOf(relative(root, file)))),
      });
      return [site, handler];
    }),
  );
  return (request, response, next) => bySite.get(siteOf(request))?.(request, response, next);
}

/** Express would print every malformed path. */
const refuse: ErrorRequestHandler = (_error, _request, response, _next) => void response.status(400).end();

function encoded(path: Path): string {
  return textOf(path.map(encodeURIComponent));
}
