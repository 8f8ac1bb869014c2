import { createContext, createElement, type ReactElement, type ReactNode, useContext, useMemo } from 'react';
import type { Grapevine, Outbox } from '../connect.ts';
import { type Refusals, useRefusals } from './use-refusals.ts';

export interface GrapevineProviderProps {
  /** Create it once, outside components. */
  readonly client: Grapevine;
  /** With an outbox, `send` and `edit` of `useMessages` also work offline. */
  readonly outbox?: Outbox | undefined;
  readonly children?: ReactNode;
}

type Provided = Omit<GrapevineProviderProps, 'children'> & Refusals;

const context = createContext<Provided | undefined>(undefined);

/** Gives the hooks below it their client. It closes neither the client nor the outbox. */
export function GrapevineProvider({ client, outbox, children }: GrapevineProviderProps): ReactElement {
  const refusals = useRefusals(outbox);
  const value = useMemo(() => ({ client, outbox, ...refusals }), [client, outbox, refusals]);
  return createElement(context.Provider, { value }, children);
}

export function useProvided(): Provided {
  const provided = useContext(context);
  if (provided === undefined) throw new TypeError("Expected a <GrapevineProvider> above Grapevine's hooks.");
  return provided;
}

/** The client of the provider, for calls in event handlers. */
export function useGrapevine(): Grapevine {
  return useProvided().client;
}
