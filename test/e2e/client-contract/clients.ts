/** Each client that we ship or describe, as an application that shows lists of messages. */
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type * as Apollo from '@apollo/client';
import { connect, type Grapevine, type Message } from '@grapevine/client/connect.ts';
import { useMessages } from '@grapevine/client/react/hooks.ts';
import { keepTrying } from '@grapevine/client/reading/keep-trying.ts';
import { codeBlocks } from '../../fixtures/code-blocks.ts';
import { root } from '../../runner/test-files.ts';
import { apolloRooms } from '../client-libraries/apollo-room.ts';
import { mount } from '../react-hooks/mount.ts';

export interface Access {
  /** The gateway behind a network with faults, and without it. */
  readonly url: string;
  readonly safeUrl: string;
  /** Returns a token that may expire during the run. */
  getToken(): Promise<string>;
  readonly lastingToken: string;
}

/** The newest messages of a topic, live. */
export interface View {
  bodies(): readonly unknown[];
  close(): void;
}

export interface Application {
  open(topic: string, size: number, onError: (error: Error) => void): View;
  close(): void;
  readonly apollo?: Apollo.ApolloClient;
  /** Whether an edit replaces its message. Otherwise each version is listed. */
  readonly appliesEdits?: boolean;
  readonly keepsErased?: boolean;
}

export type Client = (access: Access) => Promise<Application>;

type Show = (messages: readonly Pick<Message, 'body'>[]) => void;
type Follow = (topic: string, size: number, show: Show, onError: (error: Error) => void) => Promise<Stop> | Stop;
type Stop = () => void;

interface Socket {
  dispose(): unknown;
  terminate(): void;
}

export const library: Client = async ({ url, getToken }) => {
  const client = connect({ url, token: getToken });
  const open = viewsBy((topic, size, show, onError) => {
    const closed = new AbortController();
    followByLibrary(client, topic, size, show, closed.signal).catch(onError);
    return () => closed.abort();
  });
  return { open, close: () => client.close() };
};

async function followByLibrary(client: Grapevine, topic: string, last: number, show: Show, signal: AbortSignal) {
  const { messages, consistencyToken: since } = await keepTrying(
    () => client.messages(topic, { last, signal }),
    signal,
  );
  const [all, erased] = [[...messages], new Set<string>()];
  const render = (): void => show(all.filter(({ id }) => !erased.has(id)));
  async function apply<Item>(items: AsyncIterable<Item>, change: (item: Item) => unknown): Promise<void> {
    for await (const item of items) {
      change(item);
      render();
    }
  }
  render();
  await Promise.all([
    apply(client.subscribe(topic, { since, signal }), (message) => all.push(message)),
    apply(client.erasures(topic, { since, signal }), ({ id }) => erased.add(id)),
  ]);
}

export const hooks: Client = async ({ url, getToken }) => {
  const client = connect({ url, token: getToken });
  const open = (topic: string, pageSize: number): View => {
    const hook = mount({ client }, () => useMessages(topic, { pageSize }));
    const bodies = () => (hook.now.error ? [hook.now.error] : hook.now.messages.map(({ body }) => body));
    return { bodies, close: () => hook[Symbol.dispose]() };
  };
  return { open, close: () => client.close(), appliesEdits: true };
};

/** The code of a page in docs/build as it is printed, with `apolloModule` in place of Apollo Client. */
export function guide(page: 'apollo' | 'urql', apolloModule = '@apollo/client'): Client {
  return async ({ url, getToken }) => {
    const [printed = ''] = codeBlocks(`docs/build/${page}.md`, 'js');
    const code = printed
      .replace('@apollo/client', apolloModule)
      .replace('grapevine/apollo', '@grapevine/client/apollo/link.ts')
      .replace('\n\n', '\nexport default (GATEWAY, getToken) => {\n');
    // Below the project, where the code finds its libraries.
    const folder = join(root, 'test/output');
    const file = join(folder, `guide-${crypto.randomUUID()}.mjs`);
    await mkdir(folder, { recursive: true });
    await writeFile(file, `${code}return { client, socket, follow };\n};`);
    const { default: start } = await import(file).finally(() => rm(file));
    const { client, socket, follow } = start(url, getToken);
    return { open: viewsBy(follow), close: () => dispose(socket), ...(page === 'apollo' && { apollo: client }) };
  };
}

/** That guide handled no erasures, no new tokens and no failed queries. */
export function earlierApolloGuide(apollo: typeof Apollo): Client {
  return async ({ url, safeUrl, lastingToken }) => {
    const { client, socket, open } = apolloRooms(apollo, url, lastingToken, 0, safeUrl);
    const follow: Follow = (topic, size, show, onError) => {
      const room = open(topic, (bodies) => show(bodies.map((body) => ({ body }))), size, onError);
      room.follow();
      return room.close;
    };
    return { open: viewsBy(follow), close: () => dispose(socket), apollo: client, keepsErased: true };
  };
}

function viewsBy(follow: Follow): Application['open'] {
  return (topic, size, onError) => {
    let bodies: unknown[] = [];
    let isOpen = true;
    const show: Show = (messages) => {
      bodies = messages.map(({ body }) => body);
    };
    const report = (error: Error): void => void (isOpen && onError(error));
    const following = follow(topic, size, show, report);
    const started = Promise.resolve(following).catch(report);
    const close = (): void => {
      isOpen = false;
      if (typeof following === 'function') following();
      else void started.then((stop) => stop?.());
    };
    return { bodies: () => bodies, close };
  };
}

function dispose(socket: Socket): void {
  Promise.resolve(socket.dispose()).catch(() => undefined);
  socket.terminate();
}
