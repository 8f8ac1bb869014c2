/**
 * `grapevine/react`: hooks for the client library.
 *
 * ```tsx
 * <GrapevineProvider client={grapevine} outbox={outbox}><Room /></GrapevineProvider>
 * const { messages, send } = useMessages<string>('rooms/lobby');
 * ```
 */
// biome-ignore-all lint/performance/noBarrelFile: this is an entry of the package.
export type { ListedMessage, WaitingMessage } from './message-list.ts';
export { GrapevineProvider, type GrapevineProviderProps, useGrapevine } from './provider.ts';
export type { StateMessage } from './state-view.ts';
export { useConnection } from './use-connection.ts';
export { useJob } from './use-job.ts';
export { type Messages, type MessagesOptions, useMessages } from './use-messages.ts';
export { usePresence } from './use-presence.ts';
export { useSignals } from './use-signals.ts';
export { type LiveState, type TopicStateOptions, useTopicState } from './use-topic-state.ts';
export { useUnread } from './use-unread.ts';
export { useUser } from './use-user.ts';
export type { WriteOptions } from './waiting-writes.ts';
