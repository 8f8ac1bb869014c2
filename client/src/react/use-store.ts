import { useMemo, useSyncExternalStore } from 'react';
import { useStores } from './provider.ts';
import type { CreateModel, Live, Model, ModelHost } from './store.ts';
import type { StoreName, Stores } from './stores.ts';

const nothing: Live<never> = { value: undefined, error: undefined };

/** Data that a server has read, which a hook shows from its first render on. */
export interface InitialData<Data extends object, Value> {
  readonly topic: string;
  /** The object that the application has passed. */
  readonly data: Data;
  readonly toValue: (data: Data) => Value;
}

/**
 * The permissions and the topic with which each initial data object was first used. The data is not reused with another
 * client or other permissions, which might not be allowed to read it.
 */
const firstUses = new WeakMap<object, { readonly permissions: object | undefined; readonly topic: string }>();

/**
 * Shows the store with this name, and creates it if no other component has. The name must contain everything on which
 * `create` depends, because `create` and `toValue` need not be memoized. Without a name, this shows nothing.
 */
export function useStore<Value, Data extends object = never>(
  name: StoreName | undefined,
  create: (host: ModelHost, initial: Data | undefined) => Model<Value>,
  initial?: InitialData<Data, Value>,
): Live<Value> {
  const stores = useStores();
  const key = name && JSON.stringify(name);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the key stands for `create`; later data is not initial.
  const [subscribe, read, readOnServer] = useMemo(() => {
    const usable = () => (initial !== undefined && mayUse(stores, initial) ? initial : undefined);
    const first = usable();
    const shownFirst = first === undefined ? nothing : { value: first.toValue(first.data), error: undefined };
    const createModel: CreateModel<Value> = (host) => create(host, usable()?.data);
    const subscribe = (listener: () => void): (() => void) => {
      if (name === undefined) return () => undefined;
      if (usable() && initial) firstUses.set(initial.data, { permissions: stores.permissions, topic: initial.topic });
      return stores.subscribe(name, createModel, listener);
    };
    const read = (): Live<Value> => (name === undefined ? nothing : (stores.live(name) ?? shownFirst));
    return [subscribe, read, (): Live<Value> => shownFirst] as const;
  }, [stores, key]);
  return useSyncExternalStore(subscribe, read, readOnServer);
}

function mayUse({ permissions }: Stores, { data, topic }: { readonly data: object; readonly topic: string }): boolean {
  const first = firstUses.get(data) ?? { permissions, topic };
  return permissions !== undefined && first.permissions === permissions && first.topic === topic;
}
