/** Each client that we ship or describe, set up by the manual's code, as an application that shows lists. */
import type * as Apollo from '@apollo/client';
import type { Grapevine, Message } from '@grapevine/client/connect.ts';
import { useMessages } from '@grapevine/client/react/hooks.ts';
import { keepTrying } from '@grapevine/client/reading/keep-trying.ts';
import { parse } from 'graphql';
import { createElement, type FunctionComponent, Profiler, StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { apolloRooms } from '../client-libraries/apollo-room.ts';
import { mount } from '../react-hooks/mount.ts';
import { blockWith, runBlocks } from './manual-code.ts';

export interface Access {
  /** The gateway behind a network with faults, and without it. */
  readonly url: string;
  readonly safeUrl: string;
  /** Returns a token of the present user, which may expire during the run. */
  getToken(): Promise<string>;
  readonly lastingToken: string;
}

type Show = (messages: readonly Pick<Message, 'body'>[]) => void;
/** Shows the newest messages of a topic, live, until the returned function is called. */
type Follow = (topic: string, size: number, show: Show, onError: (error: Error) => void) => () => void;

export interface Application {
  readonly follow: Follow;
  close(): void;
  /** Does what the manual asks for after a change of permissions. Without this, the application is started again. */
  renew?(): Promise<unknown>;
  /** Whether `renew` is also enough for another user. */
  readonly servesNextUser?: boolean;
  readonly apollo?: Apollo.ApolloClient;
  /** Whether an edit replaces its message. Otherwise each version is listed. */
  readonly appliesEdits?: boolean;
  readonly keepsErased?: boolean;
  /** Whether a list takes a few hundred missed messages one by one, because that is cheap for it. */
  readonly replaysBacklog?: boolean;
}

export type Client = (access: Access) => Promise<Application>;

/** What the guides declare, each of them a part. */
interface Declared {
  readonly grapevine: Grapevine;
  readonly client: Apollo.ApolloClient;
  readonly socket: { dispose(): unknown; terminate(): void };
  readonly follow: Follow;
  readonly App: FunctionComponent<{ topic: string; last: number; onError(error: Error): void }>;
}

export const apolloModules = {
  3: { '@apollo/client': 'apollo-client-3/core/index.js', '@apollo/client/react': 'apollo-client-3/react/index.js' },
  4: {},
};
type ApolloVersion = keyof typeof apolloModules;

export const library: Client = async ({ url, getToken }) => {
  const backend = async () => new Response(await getToken());
  const { grapevine } = await runBlocks<Declared>([blockWith('tokens', 'connect(')], { GATEWAY: url, fetch: backend });
  const follow: Follow = (topic, size, show, onError) => {
    let reading = new AbortController();
    const read = (): void => {
      reading.abort();
      reading = new AbortController();
      const { signal } = reading;
      show([]);
      followByLibrary(grapevine, topic, size, show, signal).catch((error) => signal.aborted || onError(error));
    };
    const stopWatching = grapevine.watchToken(read);
    read();
    return () => {
      stopWatching();
      reading.abort();
    };
  };
  return { ...callsOf(grapevine), follow, replaysBacklog: true };
};

async function followByLibrary(client: Grapevine, topic: string, last: number, show: Show, signal: AbortSignal) {
  const { messages, consistencyToken: since } = await keepTrying(
    () => client.messages(topic, { last, signal }),
    signal,
  );
  const all = [...messages];
  const erased = new Set<string>();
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
  // Node has no IndexedDB for the outbox.
  const setUp = blockWith('react', 'grapevine.outbox()').replace('grapevine.outbox()', 'undefined');
  const { grapevine } = await runBlocks<Declared>([setUp], { GATEWAY: url, TOKEN: getToken });
  const follow: Follow = (topic, pageSize, show, onError) => {
    const hook = mount({ client: grapevine }, function useList() {
      const { messages, error } = useMessages(topic, { pageSize });
      show(messages);
      if (error !== undefined) onError(error);
    });
    return () => hook[Symbol.dispose]();
  };
  return { ...callsOf(grapevine), follow, appliesEdits: true, replaysBacklog: true };
};

export const urql: Client = async ({ url, getToken }) => {
  const blocks = ['connect(', 'function follow'].map((text) => blockWith('urql', text));
  const { grapevine, follow } = await runBlocks<Declared>(blocks, { GATEWAY: url, getToken });
  return { ...callsOf(grapevine), follow };
};

export interface GuideAccess extends Pick<Access, 'url' | 'getToken'> {
  /** Another address of the gateway, for WebSockets. */
  readonly socketUrl?: string;
}

/** Runs the guide with one of its two set-ups. */
export function apolloGuide(
  version: ApolloVersion,
  setUp: 'apolloHandler' | 'resumeSubscriptions',
  { url, socketUrl = url, getToken }: GuideAccess,
): Promise<Declared> {
  const blocks = [setUp, 'function keepLive', 'function Room', 'function follow'].map((text) =>
    blockWith('apollo', text),
  );
  // The first set-up has one address for everything, and retries its queries.
  if (setUp === 'apolloHandler') return runBlocks(blocks, { GATEWAY: socketUrl, getToken }, apolloModules[version]);
  const apart = blocks.map((block) => block.replace('uri.replace(', 'uri.replace(GATEWAY, socketUrl).replace('));
  return runBlocks(apart, { GATEWAY: url, socketUrl, getToken }, apolloModules[version]);
}

export function apollo(version: ApolloVersion): Client {
  return async (access) => {
    const { grapevine, client, follow } = await apolloGuide(version, 'apolloHandler', access);
    return { ...callsOf(grapevine), follow, apollo: client };
  };
}

export function apolloInReact(version: ApolloVersion): Client {
  return async (access) => {
    const { grapevine, client, App } = await apolloGuide(version, 'apolloHandler', access);
    const follow: Follow = (topic, last, show, onError) => {
      const container = window.document.createElement('div');
      const onRender = (): void => {
        show(Array.from(container.querySelectorAll('p'), ({ textContent }) => ({ body: textContent })));
        const alert = container.querySelector('[role=alert]');
        if (alert !== null) onError(new Error(`${alert.textContent}`));
      };
      const root = createRoot(container);
      const room = createElement(Profiler, { id: topic, onRender }, createElement(App, { topic, last, onError }));
      root.render(createElement(StrictMode, null, room));
      return () => root.unmount();
    };
    return { ...callsOf(grapevine), follow, apollo: client };
  };
}

export function apolloWithOwnLinks(version: ApolloVersion): Client {
  return async (access) => {
    const { socket, client, follow } = await apolloGuide(version, 'resumeSubscriptions', access);
    // graphql-ws closes a socket without subscriptions, which would hide one that outlives its token.
    const query = parse('subscription { messageAdded(topic: "banners/*") { message { id } } }');
    let banner: { unsubscribe(): void } | undefined;
    const renew = () => client.resetStore();
    // Each view starts the banner again, in case an expired token or a lost permission has ended it.
    const followWithBanner: Follow = (...view) => {
      const previous = banner;
      banner = client.subscribe({ query }).subscribe({ next: () => undefined, error: () => undefined });
      previous?.unsubscribe();
      return follow(...view);
    };
    const close = (): void => {
      banner?.unsubscribe();
      dispose(socket);
    };
    return { follow: followWithBanner, close, renew, servesNextUser: true, apollo: client };
  };
}

/** That guide handled no erasures, no new tokens and no failed queries. */
export function earlierApolloGuide(exports: typeof Apollo): Client {
  return async ({ url, safeUrl, lastingToken }) => {
    const { client, socket, open } = apolloRooms(exports, url, lastingToken, safeUrl);
    const follow: Follow = (topic, size, show, onError) => {
      const room = open(topic, (bodies) => show(bodies.map((body) => ({ body }))), size, onError);
      room.follow();
      return room.close;
    };
    return { follow, close: () => dispose(socket), apollo: client, keepsErased: true };
  };
}

function callsOf(grapevine: Grapevine): Pick<Application, 'close' | 'renew'> {
  return { close: () => grapevine.close(), renew: () => grapevine.renewToken() };
}

function dispose(socket: Declared['socket']): void {
  Promise.resolve(socket.dispose()).catch(() => undefined);
  socket.terminate();
}
