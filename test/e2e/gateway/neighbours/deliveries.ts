/**
 * Checks that each receiver gets each message once, and in order. A series consists of messages of which each is
 * published after the response to the one before.
 */
export class Deliveries {
  readonly #report: (problem: string) => void;
  /** By series, the number of its messages. */
  readonly #counts = new Map<string, number>();
  /** By receiver, the bodies that it has not got yet. */
  readonly #awaited = new Map<string, Set<string>>();

  constructor(report: (problem: string) => void) {
    this.#report = report;
  }

  /** Returns the body of the next message of a series. All receivers must get it. */
  next(series: string): string {
    const number = (this.#counts.get(series) ?? 0) + 1;
    this.#counts.set(series, number);
    const body = `${series}#${number}`;
    for (const awaited of this.#awaited.values()) awaited.add(body);
    return body;
  }

  /** Follows what a receiver gets. Its end is a problem too. */
  async check(receiver: string, bodies: AsyncIterable<string>, isOrdered: (series: string) => boolean): Promise<void> {
    const awaited = this.#awaited.getOrInsert(receiver, new Set());
    for await (const body of bodies) {
      const [series = '', number] = body.split('#');
      const previous = `${series}#${Number(number) - 1}`;
      if (!awaited.delete(body)) this.#report(`${receiver} got ${body} twice`);
      else if (isOrdered(series) && awaited.has(previous)) this.#report(`${receiver} got ${body} before ${previous}`);
    }
    this.#report(`${receiver} has ended`);
  }

  /** Returns a line for each receiver that still lacks messages. */
  missing(): string[] {
    const lacking = [...this.#awaited].filter(([, awaited]) => awaited.size > 0);
    return lacking.map(([receiver, awaited]) => `${receiver} lacks ${[...awaited].join(', ')}`);
  }
}
