/**
 * What scopes allow, as docs/auth/permissions.md, docs/jobs/queues.md and docs/reference/limits.md say it. With the
 * rules in `rows/`, this is the model. It shares no code with the product, so that both cannot have the same fault.
 */

/**
 * `hidden` is the response for something that does not exist: an empty list, null, a silent stream or `NOT_FOUND`.
 * `unchanged` is a success that has no effect. Others are codes of errors.
 */
export type Outcome = 'allowed' | 'hidden' | 'unchanged' | 'FORBIDDEN' | 'INVALID_ARGUMENT' | 'NODE_ALIVE';

export function allowedIf(condition: boolean): Outcome {
  return condition ? 'allowed' : 'FORBIDDEN';
}

/** A caller with the scope of an operation, but not for this topic or group, must not learn what exists there. */
export function shownIf(hasScope: boolean, isVisible: boolean): Outcome {
  if (!hasScope) return 'FORBIDDEN';
  return isVisible ? 'allowed' : 'hidden';
}

export class Rights {
  readonly #scopes: readonly string[];

  constructor(scopes: readonly string[]) {
    this.#scopes = scopes;
  }

  /** Whether it has one of these scopes, for any topic. */
  has(...scopes: readonly string[]): boolean {
    return scopes.some((scope) => this.#patternsOf(scope).length > 0);
  }

  read(topic: string): boolean {
    return this.#covers('messages:read', topic);
  }

  write(topic: string): boolean {
    return this.#covers('messages:write', topic);
  }

  post(topic: string): boolean {
    return this.#covers('messages:post', topic) && !topic.endsWith('.dead') && !topic.startsWith('bridge/');
  }

  publish(topic: string): boolean {
    return this.write(topic) || this.post(topic);
  }

  erase(topic: string): boolean {
    return this.#covers('messages:erase', topic);
  }

  /** Whether its scope for groups covers this name, whatever it may read. */
  workOnName(name: string): boolean {
    return this.#covers('queues:work', name);
  }

  work(group: string, topics: readonly string[] = [group]): boolean {
    return this.workOnName(group) && topics.every((topic) => this.read(topic));
  }

  inspect(group: string, topics: readonly string[] = [group]): boolean {
    return (this.workOnName(group) || this.has('cluster:inspect')) && topics.every((topic) => this.read(topic));
  }

  get isEndUser(): boolean {
    const isService = this.has('messages:write', 'messages:erase', 'queues:work', 'cluster');
    const isExporter = this.#patternsOf('messages:read').includes('*') && !this.has('messages:post', 'messages:share');
    return !isService && !isExporter;
  }

  #covers(scope: string, name: string): boolean {
    return this.#patternsOf(scope).some((one) =>
      one.endsWith('*') ? name.startsWith(one.slice(0, -1)) : name === one,
    );
  }

  #patternsOf(scope: string): readonly string[] {
    const matching = this.#scopes.filter((one) => one === scope || one.startsWith(`${scope}:`));
    return matching.map((one) => one.slice(scope.length + 1) || '*');
  }
}
