/** Runs commands as `main.ts` does, against a fake gateway whose responses a test defines. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { HostProcess } from '../context.ts';
import { runProgram } from '../program.ts';

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface CommandOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: Iterable<string>;
  /** Whether standard input is a terminal. */
  readonly isTerminal?: boolean;
  /** The width of the terminal. */
  readonly columns?: number;
  /** Called with all output after each write. When it returns true, the command is stopped as if by Ctrl-C. */
  readonly stopAfter?: (stdout: string) => boolean;
  /** Stops the command in the same way. */
  readonly signal?: AbortSignal;
}

const root = new URL('../../../', import.meta.url).pathname.replace(/\/$/, '');

export async function runCommand(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
  const output = { stdout: '', stderr: '' };
  const stops = new Set<() => void>();
  const stop = (): void => {
    for (const listener of stops) listener();
  };
  options.signal?.addEventListener('abort', stop);
  const host: HostProcess = {
    pid: process.pid,
    ppid: process.ppid,
    execPath: process.execPath,
    version: process.version,
    argv: [process.execPath, `${process.cwd()}/grapevine`],
    env: { PATH: process.env['PATH'], ...options.env },
    cwd: () => process.cwd(),
    chdir: (directory) => process.chdir(directory),
    on: (_signal, listener) => stops.add(listener),
    off: (_signal, listener) => stops.delete(listener),
    kill: (pid, signal) => process.kill(pid, signal),
  };
  const outputTo = (name: 'stdout' | 'stderr') => ({
    colour: false,
    columns: options.columns,
    write: (piece: string) => {
      output[name] += piece;
      if (options.stopAfter?.(output.stdout) === true) stop();
    },
  });
  async function* stdin(): AsyncGenerator<Uint8Array> {
    for (const piece of options.stdin ?? []) yield new TextEncoder().encode(piece);
  }
  const input = Object.assign(stdin(), { isTTY: options.isTerminal ?? false });
  const context = { root, host, stdin: input, stdout: outputTo('stdout'), stderr: outputTo('stderr') };
  return { code: await runProgram(args, context), ...output };
}

export interface ReceivedRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingMessage['headers'];
  readonly body: unknown;
}

export interface FakeGateway extends AsyncDisposable {
  readonly server: Server;
  readonly url: string;
  readonly requests: readonly ReceivedRequest[];
  /** Options that make a command use this gateway. */
  readonly target: readonly string[];
}

/** Listens on a free port and passes every request to `respond`. */
export async function fakeGateway(
  respond: (request: ReceivedRequest, response: ServerResponse) => void,
): Promise<FakeGateway> {
  const requests: ReceivedRequest[] = [];
  const server = createServer(async (request, response) => {
    const body = await text(request);
    const { method = '', url: path = '', headers } = request;
    const received = { method, path, headers, body: body === '' ? undefined : JSON.parse(body) };
    requests.push(received);
    respond(received, response);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    server,
    url,
    requests,
    target: ['--url', url, '--token', 'a-token'],
    [Symbol.asyncDispose]: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

export function sendProblem(response: ServerResponse, status: number, code: string, detail: string): void {
  sendJson(response, status, { type: `urn:grapevine:error:${code}`, title: 'no', status, detail, code });
}
