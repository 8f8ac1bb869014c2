import { toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** One corrupted page can make thousands of entries unreadable. After a hundred lines, more add no information. */
const maxListed = 100;

/** Collects descriptions of the problems that a check finds. */
export class Problems {
  readonly #listed: string[] = [];
  #more = 0;

  add(problem: string): void {
    if (this.#listed.length < maxListed) this.#listed.push(problem);
    else this.#more += 1;
  }

  /**
   * Runs one part of a check and reports anything it throws as a problem, so that one corrupted part does not stop the
   * other parts. Returns what the part returns.
   */
  attempt<Result>(what: string, check: () => Result): Result | undefined {
    try {
      return check();
    } catch (error) {
      this.addError(what, error);
      return undefined;
    }
  }

  addError(what: string, error: unknown): void {
    const { code, message, cause } = toGrapevineError(error);
    this.add(`${what}: ${code === 'INTERNAL' ? String(cause) : message}`);
  }

  list(): string[] {
    return this.#more === 0 ? this.#listed : [...this.#listed, `… and ${this.#more} more.`];
  }
}
