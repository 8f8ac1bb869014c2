import type { GraphQLError, ResponsePath } from 'graphql';

/** A position in a result; undefined is `data` itself. */
export type Path = ResponsePath | undefined;

/** The errors of one execution. Each error has set one position of the result to null. */
export class FieldErrors {
  readonly list: GraphQLError[] = [];
  readonly #nulled = new Set<Path>();

  /**
   * Records an error. Drops an error below a position that is null already, because no client could tell which field
   * the error belongs to.
   */
  add(error: GraphQLError, path: Path): void {
    if (this.hasNulled(path)) return;
    this.#nulled.add(path);
    this.list.push(error);
  }

  /** Whether an error has set this position, or one of its ancestors, to null. */
  hasNulled(path: Path): boolean {
    return this.#nulled.has(path) || (path !== undefined && this.hasNulled(path.prev));
  }
}
