/** The servers that are programs of the system, from Debian's packages. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { startListener } from '../../../bench/proxies/listener.ts';
import { startNginx as startNginxWith } from '../../../bench/proxies/nginx.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { allPaths, defaultSite, sites } from '../site-map.ts';
import { startExpress } from './express.ts';
import type { RealServer } from './real-server.ts';
import { SiteFolder } from './site-folder.ts';

export function startFlask(): Promise<RealServer> {
  return startPython('flask', 'flask-app.py');
}

/** Python's `http.server` leaves unexpected bodies unread, and its routes ignore case by Unicode's rules. */
export function startHttpServer(): Promise<RealServer> {
  return startPython('http-server', 'http-server.py');
}

async function startPython(name: string, file: string): Promise<RealServer> {
  const port = await lastingPort();
  const siteMap = JSON.stringify({ sites, defaultSite, paths: allPaths });
  const args = [join(import.meta.dirname, file), String(port), siteMap];
  // Another Python on PATH would not find Debian's packages.
  return { name, port, ...ending(await startListener('/usr/bin/python3', args, port)) };
}

/** nginx serves files, lists folders, and writes with its WebDAV module. */
export async function startNginx(parent: string): Promise<RealServer> {
  const folder = new SiteFolder(parent);
  const { port, child } = await startNginxWith('nginx', parent, (listenPort) => [
    // It would log each write into a folder that does not exist.
    'error_log stderr emerg;',
    // Other characters would break the header. No such file exists, and a new one is noticed in the folder.
    'map $uri $served_path { "~^[!-~]*\\z" $uri; }',
    'add_header X-Served-Site $server_name always;',
    'add_header X-Served-Method $request_method always;',
    'add_header X-Served-Path $served_path always;',
    'add_header X-Served-Route $http_x_route always;',
    ...sites.flatMap((site) => [
      `server { listen 127.0.0.1:${listenPort} ${site === defaultSite ? 'default_server' : ''};`,
      `server_name ${site}; root ${join(folder.path, site)}; autoindex on; min_delete_depth 1;`,
      'location / { dav_methods PUT DELETE COPY MOVE; }',
      // nginx would copy a folder into itself until the path is too long.
      'location ~ /$ { dav_methods MKCOL DELETE; } }',
    ]),
  ]);
  return { name: 'nginx', port, folder, ...ending(child) };
}

/** nginx decodes the path that a location captures, and forwards it so. Express then parses it a second time. */
export async function startDecodingProxy(parent: string): Promise<RealServer> {
  const express = await startExpress(parent);
  const { port, child } = await startNginxWith('nginx', parent, (listenPort) => [
    // It would log each path that Express refuses to parse.
    'error_log stderr emerg;',
    // Errors of nginx and of Node's parser must count as responses of the server. An empty header is not sent.
    `map $upstream_http_x_served_site $missing_site { "" ${defaultSite}; }`,
    'map $upstream_http_x_served_method $missing_method { "" $request_method; }',
    'add_header X-Served-Site $missing_site always;',
    'add_header X-Served-Method $missing_method always;',
    `server { listen 127.0.0.1:${listenPort}; proxy_http_version 1.1; proxy_set_header Host $http_host;`,
    `location ~ ^/(.*)$ { proxy_pass http://127.0.0.1:${express.port}/$1$is_args$args; } }`,
  ]);
  return {
    name: 'decoding-proxy',
    port,
    async [Symbol.asyncDispose]() {
      await ending(child)[Symbol.asyncDispose]();
      await express[Symbol.asyncDispose]();
    },
  };
}

/** Tomcat serves files with its WebDAV servlet, which extends its default servlet. */
export async function startTomcat(parent: string): Promise<RealServer> {
  const folder = new SiteFolder(parent);
  const port = await lastingPort();
  const args = [
    // These halve the CPU time of a short run.
    ...['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'],
    ...['--class-path', '/usr/share/tomcat10/lib/*:/usr/share/tomcat10/bin/tomcat-juli.jar'],
    join(import.meta.dirname, 'TomcatSites.java'),
    ...[String(port), join(parent, 'tomcat'), folder.path, ...sites],
  ];
  return { name: 'tomcat', port, folder, ...ending(await startListener('java', args, port)) };
}

function ending(child: ChildProcess): AsyncDisposable {
  return {
    async [Symbol.asyncDispose]() {
      if (child.kill('SIGKILL')) await once(child, 'exit');
    },
  };
}
