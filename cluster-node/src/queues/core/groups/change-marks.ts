import { type ChangeMark, compareTokens } from '../records/records.ts';

/** The last change of each group that an owner has announced, and whether it has ended. */
export class ChangeMarks {
  readonly #last = new Map<string, ChangeMark>();

  apply(mark: ChangeMark): void {
    if (!this.isObsolete(mark)) this.#last.set(mark.group, mark);
  }

  isObsolete({ group, token, hasEnded }: ChangeMark): boolean {
    const last = this.#last.get(group);
    return last !== undefined && (compareTokens(last.token, token) || Number(last.hasEnded) - Number(hasEnded)) > 0;
  }

  /** The groups whose last change may have records that only some nodes know. */
  unfinished(): string[] {
    return [...this.#last.values()].filter(({ hasEnded }) => !hasEnded).map(({ group }) => group);
  }
}
