/** Shortest time between two renders for changes from the server, in milliseconds: about one frame. */
const frameMs = 16;
/** After these errors, the user may no longer read what the store has. */
const mayNotRead = ['FORBIDDEN', 'REVOKED'];

/** What a store shows. It stays the same object until something changes. */
export interface Live<Value> {
  /** Undefined until the first value is known. */
  readonly value: Value | undefined;
  /** Why there will be no more values. */
  readonly error: Error | undefined;
}

/** The data of a store, and how it is read. */
export interface Model<Value> {
  /**
   * Reads the data and keeps it up to date until `signal` is aborted. `follow` is called again when permissions have
   * changed, and then keeps the old data until it has read the new data. Throws errors that a retry cannot solve.
   */
  follow(signal: AbortSignal): Promise<void>;
  /** Called once per burst of changes, so it may copy the data. */
  value(): Value | undefined;
  /**
   * True if the model describes the client rather than its user's data, so that the model keeps running when the user
   * has left.
   */
  readonly outlastsUser?: boolean;
}

/** What a model gets from its store. */
export interface ModelHost {
  /** Aborted when the model is no longer used. */
  readonly signal: AbortSignal;
  /** Reports a change from the server. It is shown with the next frame. */
  readonly changed: () => void;
  /** Reports a change that the user has made. It is shown at once. */
  readonly wrote: () => void;
}

export type CreateModel<Value> = (host: ModelHost) => Model<Value>;

/** Calls `show` with each new value, until `signal` is aborted. */
export type Follow<Value> = (show: (value: Value) => void, signal: AbortSignal) => Promise<void>;

/** Returns a model that only keeps the last value of `follow`. */
export function following<Value>(follow: Follow<Value>, { outlastsUser = false } = {}): CreateModel<Value> {
  return ({ changed }) => {
    let last: Value | undefined;
    return {
      follow: (signal) =>
        follow((value) => {
          if (signal.aborted) return;
          last = value;
          changed();
        }, signal),
      value: () => last,
      outlastsUser,
    };
  };
}

/** Runs one model for all components that show it, and tells them of its changes. It starts when it is created. */
export class Store<Value> {
  readonly listeners = new Set<() => void>();
  readonly #create: CreateModel<Value>;
  #live: Live<Value> = { value: undefined, error: undefined };
  #model: Model<Value>;
  /** Ends the model. */
  #life = new AbortController();
  /** Ends the current call of `follow`. */
  #run = new AbortController();
  #error: Error | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #shownMs = 0;
  /** Writes of the user since the last microtask. */
  #writes = 0;

  constructor(create: CreateModel<Value>) {
    this.#create = create;
    this.#model = this.#createModel();
    this.readAgain();
  }

  get live(): Live<Value> {
    return this.#live;
  }

  /** Starts to follow anew, also after an error. */
  readAgain(): void {
    this.#run.abort();
    const run = new AbortController();
    this.#run = run;
    this.#error = undefined;
    this.#model.follow(run.signal).catch((error: Error) => {
      if (run.signal.aborted) return;
      run.abort();
      if (mayNotRead.includes(Object(error).code)) this.forget(error);
      this.#error = error;
      this.#show();
    });
    this.#show();
  }

  /** Drops all data, and shows `error` until `readAgain` is called. */
  forget(error: Error): void {
    if (this.#model.outlastsUser) return;
    this.close();
    this.#life = new AbortController();
    this.#model = this.#createModel();
    this.#error = error;
    this.#show();
  }

  close(): void {
    this.#life.abort();
    this.#run.abort();
    clearTimeout(this.#timer);
  }

  #createModel(): Model<Value> {
    const { signal } = this.#life;
    const changed = (): void => {
      if (signal.aborted) return;
      // The upper bound is for a clock that was set back.
      this.#timer ??= setTimeout(
        () => this.#show(),
        Math.min(frameMs, Math.max(0, this.#shownMs + frameMs - Date.now())),
      );
    };
    // A controlled input needs its new value within its event. Additional writes in the same turn are shown together.
    const wrote = (): void => {
      if (this.#writes++ > 0) return;
      this.#show();
      queueMicrotask(() => {
        const hasMore = this.#writes > 1;
        this.#writes = 0;
        if (hasMore) this.#show();
      });
    };
    return this.#create({ signal, changed, wrote });
  }

  #show(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#shownMs = Date.now();
    const value = this.#model.value();
    if (value === this.#live.value && this.#error === this.#live.error) return;
    this.#live = { value, error: this.#error };
    for (const listener of this.listeners) listener();
  }
}
