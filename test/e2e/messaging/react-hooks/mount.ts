/** Mounts hooks with react-dom, in StrictMode and without a browser. */
import type { Grapevine, Outbox } from '@grapevine/client/connect.ts';
import { GrapevineProvider } from '@grapevine/client/react/hooks.ts';
import { Window } from 'happy-dom';
import { createElement, type FunctionComponent, type ReactElement, StrictMode } from 'react';
import { flushSync } from 'react-dom';
import { createRoot } from 'react-dom/client';

export interface Provided {
  readonly client: Grapevine;
  readonly outbox?: Outbox | undefined;
}

export interface Mounted<Value> extends Disposable {
  /** What the hook returned last. */
  readonly now: Value;
  /** What it returned in each render. */
  readonly renders: readonly Value[];
  /** Renders again, with another provider if one is given. */
  render(provided?: Provided): void;
}

/** React needs a global `window`. There is no global `document`, so the client does not act as in a page. */
export function installWindow(): AsyncDisposable {
  const window = new Window();
  Object.assign(globalThis, { window });
  return {
    async [Symbol.asyncDispose]() {
      // React reads `window` in the tasks that follow an unmount.
      await new Promise((resolve) => setTimeout(() => setImmediate(resolve)));
      Reflect.deleteProperty(globalThis, 'window');
      await window.happyDOM.close();
    },
  };
}

export function pageOf(provided: Provided, Component: FunctionComponent): ReactElement {
  return createElement(StrictMode, null, createElement(GrapevineProvider, provided, createElement(Component)));
}

/** Mounts a component that calls `use` and draws nothing. */
export function mount<Value>(provided: Provided, use: () => Value): Mounted<Value> {
  const renders: Value[] = [];
  const Component = (): null => {
    renders.push(use());
    return null;
  };
  const root = createRoot(window.document.createElement('div'));
  const render = (next = provided): void => flushSync(() => root.render(pageOf(next, Component)));
  render();
  return {
    get now() {
      return renders.at(-1) as Value;
    },
    renders,
    render,
    [Symbol.dispose]: () => root.unmount(),
  };
}
