import type { Message } from '../message.ts';

interface Turn {
  /**
   * The repeated messages of one `Repetition.series` that workers have now. There are several only if the previous
   * owner had delivered a message that this node did not know then.
   */
  readonly running: Set<Message>;
  readonly waiting: Set<Message>;
}

/**
 * Keeps a repeated message from running while a worker still has an earlier message of the same series, which the new
 * message replaces. Only series with a run in progress take memory, because any number of messages can be repeated.
 */
export class Turns {
  readonly #turns = new Map<string, Turn>();

  /** A worker has the message. */
  begin(message: Message): void {
    const series = seriesOf(message);
    if (series === undefined) return;
    this.#turns.getOrInsertComputed(series, () => ({ running: new Set(), waiting: new Set() })).running.add(message);
  }

  /** Returns a message of the same series that a worker has. */
  running(message: Message): Message | undefined {
    const [first] = this.#turnOf(message)?.running ?? [];
    return first;
  }

  /** Returns whether the message has to wait. If so, `end` returns it later. */
  defer(message: Message): boolean {
    return this.#turnOf(message)?.waiting.add(message) !== undefined;
  }

  /** No worker has the message any more. Returns the messages that need not wait any longer. */
  end(message: Message): Iterable<Message> {
    const series = seriesOf(message);
    const turn = this.#turnOf(message);
    turn?.running.delete(message);
    turn?.waiting.delete(message);
    if (series === undefined || turn === undefined || turn.running.size > 0) return [];
    this.#turns.delete(series);
    return turn.waiting;
  }

  #turnOf(message: Message): Turn | undefined {
    const series = seriesOf(message);
    return series === undefined ? undefined : this.#turns.get(series);
  }
}

function seriesOf({ position }: Message): string | undefined {
  return position.repetition?.series;
}
