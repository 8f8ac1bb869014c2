import { createContext, createElement, type ReactElement, type ReactNode, useContext, useEffect, useMemo } from 'react';
import type { Grapevine, Outbox } from '../connect.ts';
import { Stores } from './stores.ts';

export interface GrapevineProviderProps {
  /**
   * Create one client per user, and keep it between renders. When the client changes, the hooks drop all data of the
   * previous client.
   */
  readonly client: Grapevine;
  /** With an outbox, the writes of `useMessages` and `useTopicState` also work offline. */
  readonly outbox?: Outbox | undefined;
  readonly children?: ReactNode;
}

const context = createContext<Stores | undefined>(undefined);

/**
 * Gives the hooks below it their client, and the data that they share. It closes neither the client nor the outbox.
 *
 * @example
 * <GrapevineProvider client={grapevine} outbox={outbox}>
 *   <App />
 * </GrapevineProvider>
 */
export function GrapevineProvider({ client, outbox, children }: GrapevineProviderProps): ReactElement {
  const stores = useMemo(() => new Stores(client, outbox), [client, outbox]);
  useEffect(() => stores.start(), [stores]);
  return createElement(context.Provider, { value: stores }, children);
}

export function useStores(): Stores {
  const stores = useContext(context);
  if (stores === undefined) throw new TypeError("Expected a <GrapevineProvider> above Grapevine's hooks.");
  return stores;
}

/**
 * The client of the provider, for calls in event handlers.
 *
 * @example
 * const grapevine = useGrapevine();
 * return <button onClick={() => grapevine.erase(message.id)}>Erase</button>;
 */
export function useGrapevine(): Grapevine {
  return useStores().client;
}
