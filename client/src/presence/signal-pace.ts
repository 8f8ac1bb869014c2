import { GrapevineError } from '../client-error.ts';
import { pause } from '../transport/retry.ts';

/**
 * Milliseconds between two paced signals. One WebSocket can carry this rate, and three tabs stay within the server's
 * limit.
 */
const gapMs = 70;
/** How long signals are paced after one was refused, in milliseconds. */
const pacedMs = 10_000;
/** Signals of one topic that wait for their turn. With more, a cursor would lag visibly. */
const maxWaiting = 4;
/**
 * A signal is given up after so many refusals. Together the attempts take longer than the server's one-second rate
 * window.
 */
const maxRefusals = 20;

interface Turn {
  readonly topic: string;
  readonly begin: (mayBeSent: boolean) => void;
}

/**
 * Keeps the signals of a client within the server's limit. The client does not know that limit, so it sends signals at
 * once until a signal is refused, and then for a while sends them one at a time.
 */
export class SignalPace {
  readonly #turns: Turn[] = [];
  #pacedUntilMs = 0;
  #isPacing = false;

  /**
   * Calls `send`, and again if it throws `RATE_LIMITED`: a refused signal has reached no reader. Throws that error if
   * newer signals of the topic have displaced this signal.
   */
  async run(topic: string, send: () => Promise<unknown>): Promise<void> {
    for (let refusals = 0; refusals < maxRefusals; refusals++) {
      if (Date.now() < this.#pacedUntilMs && !(await this.#turn(topic))) break;
      try {
        return void (await send());
      } catch (error) {
        if ((error as GrapevineError).code !== 'RATE_LIMITED') throw error;
        this.#pacedUntilMs = Date.now() + pacedMs;
      }
    }
    throw new GrapevineError('RATE_LIMITED', 'Signals come faster than the server takes them.', 1);
  }

  #turn(topic: string): Promise<boolean> {
    return new Promise((begin) => {
      const turns = this.#turns;
      const ofTopic = (turn: Turn): boolean => turn.topic === topic;
      if (turns.filter(ofTopic).length >= maxWaiting) turns.splice(turns.findIndex(ofTopic), 1)[0]?.begin(false);
      turns.push({ topic, begin });
      if (!this.#isPacing) void this.#pace();
    });
  }

  async #pace(): Promise<void> {
    this.#isPacing = true;
    while (this.#turns.length > 0) {
      await pause(gapMs);
      this.#turns.shift()?.begin(true);
    }
    this.#isPacing = false;
  }
}
