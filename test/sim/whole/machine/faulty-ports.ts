import type { SimProcess } from './sim-process.ts';

/** What happens to each call of one method. */
export interface Trouble {
  readonly path: string;
  /** Resolves when a call may continue. A synchronous method holds up its whole process until then. */
  wait?(): Promise<void>;
  /** Is called instead of the method. */
  fail?(): unknown;
}

type Method = (...args: unknown[]) => unknown;

/** A process that was held up handles its waiting events for this long before the next call holds it up again. */
const turnMs = 5;

/** Stands between a node and its ports. It learns their methods from the calls, so it has no list of them. */
export class FaultyPorts {
  /** The methods that were called so far, by paths such as `openNetwork.datagrams.send`. */
  readonly methods = new Map<string, { readonly isAsync: boolean }>();
  readonly troubles = new Set<Trouble>();
  readonly #heldUp = new WeakSet<SimProcess>();

  /** Returns `port` with all its methods watched, and those of the ports that it has or opens. */
  wrap<Port extends object>(port: Port, process: SimProcess, prefix = ''): Port {
    const wrapped = new Map<string, unknown>();
    const get = (_port: Port, name: string | symbol): unknown => {
      const value: unknown = Reflect.get(port, name);
      if (typeof name === 'symbol') return value;
      if (typeof value === 'function') {
        return wrapped.getOrInsertComputed(name, () => this.#method(value.bind(port), process, prefix + name));
      }
      if (!isPort(value)) return value;
      return wrapped.getOrInsertComputed(name, () => this.wrap(value, process, `${prefix}${name}.`));
    };
    return new Proxy(port, { get });
  }

  #method(method: Method, process: SimProcess, path: string): Method {
    const opensPort = /(^|\.)open\w*$/.test(path);
    const call: Method = (...args) => {
      const result = method(...args);
      const isAsync = result instanceof Promise;
      this.methods.getOrInsert(path, { isAsync });
      if (!isAsync || !opensPort) return result;
      return result.then((opened) => (isPort(opened) ? this.wrap(opened, process, `${path}.`) : opened));
    };
    /** Calls keep their order, as writes must. This is the turn of the last one that still waits. */
    let lastTurn: Promise<unknown> | undefined;
    const callLater = async (trouble: Trouble | undefined, args: unknown[]): Promise<unknown> => {
      const turn = Promise.all([lastTurn, trouble?.wait?.()]).then(() => process.wait(0));
      lastTurn = turn;
      await unlessAborted(turn, args);
      if (lastTurn === turn) lastTurn = undefined;
      return trouble?.fail === undefined ? call(...args) : trouble.fail();
    };
    return (...args) => {
      const trouble = this.troubles.values().find((one) => one.path === path);
      if (trouble === undefined && lastTurn === undefined) return call(...args);
      process.hasStalled ||= trouble?.wait !== undefined;
      if (this.methods.get(path)?.isAsync === true) return callLater(trouble, args);
      if (trouble?.fail !== undefined) return trouble.fail();
      if (!this.#heldUp.has(process)) void this.#holdUp(process, trouble);
      return call(...args);
    };
  }

  async #holdUp(process: SimProcess, trouble: Trouble | undefined): Promise<void> {
    this.#heldUp.add(process);
    process.freeze();
    await trouble?.wait?.();
    process.thaw();
    await process.wait(turnMs);
    this.#heldUp.delete(process);
  }
}

/** Unlike data, a port has methods and is no collection. */
function isPort(value: unknown): value is object {
  if (typeof value !== 'object' || value === null || Symbol.iterator in value) return false;
  const isInstance = Object.getPrototypeOf(value) !== Object.prototype;
  return isInstance || Object.values(value).some((member) => typeof member === 'function');
}

/** A method that takes a signal among its options obeys it however slow it is. */
function unlessAborted(waiting: Promise<unknown>, args: readonly unknown[]): Promise<unknown> {
  const { signal } = (args.at(-1) ?? {}) as { signal?: AbortSignal };
  signal?.throwIfAborted();
  return new Promise((resolve, reject) => {
    signal?.addEventListener('abort', () => reject(signal.reason));
    void waiting.then(resolve);
  });
}
