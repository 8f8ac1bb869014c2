/** An option that differs between two configurations. */
export interface ConfigChange {
  /** Such as `gateway.routes.mobile.timeoutMs`: named members of a list are identified by their names. */
  readonly path: string;
  /** Absent when the option was not set. */
  readonly before?: unknown;
  /** Absent when the option is no longer set. */
  readonly after?: unknown;
}

const hidden = '[redacted]';
/** Matches options that contain a secret, but not options that name a file with a secret. */
const secretOptions = /(password|passphrase|secret|token|apiKey)s?$/i;
/** Headers that the gateway sends to upstreams, or expects of clients, can contain credentials. */
const secretHeaders = /\.requestHeaders\.set\.|\.headers\.(?!accept\.(equals|contains)\.$).+\.(equals|contains)\./;

/** Returns every option that differs. Secrets are redacted, because the result is logged and shown to operators. */
export function configChanges(before: unknown, after: unknown, path = ''): readonly ConfigChange[] {
  const left = membersOf(before);
  const right = membersOf(after);
  if (left === undefined || right === undefined) {
    return JSON.stringify(before) === JSON.stringify(after) ? [] : [change(path, before, after)];
  }
  const changes = [...new Set([...left.keys(), ...right.keys()])].flatMap((name) =>
    configChanges(left.get(name), right.get(name), path === '' ? name : `${path}.${name}`),
  );
  return [...changes, ...changedOrder(path, before, after)];
}

/** Returns the members of an object, or of a list whose members all have unique names; undefined for anything else. */
function membersOf(value: unknown): ReadonlyMap<string, unknown> | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  if (!Array.isArray(value)) return new Map(Object.entries(value));
  const names = namesOf(value);
  return names === undefined ? undefined : new Map(value.map((member, index) => [names[index] ?? '', member]));
}

function namesOf(list: readonly unknown[]): readonly string[] | undefined {
  const names = list.map((member) => (member as { readonly name?: unknown } | null)?.name);
  const isNamed = names.length > 0 && names.every((name) => typeof name === 'string');
  return isNamed && new Set(names).size === names.length ? (names as string[]) : undefined;
}

/** Reports a list with a new order: the first matching route wins, so the order of routes matters. */
function changedOrder(path: string, before: unknown, after: unknown): readonly ConfigChange[] {
  if (!Array.isArray(before) || !Array.isArray(after)) return [];
  const left = namesOf(before) ?? [];
  const right = namesOf(after) ?? [];
  const keptBefore = left.filter((name) => right.includes(name));
  const keptAfter = right.filter((name) => left.includes(name));
  return keptBefore.join() === keptAfter.join() ? [] : [{ path: `${path} (order)`, before: left, after: right }];
}

function change(path: string, before: unknown, after: unknown): ConfigChange {
  return {
    path,
    ...(before === undefined ? {} : { before: withoutSecrets(path, before) }),
    ...(after === undefined ? {} : { after: withoutSecrets(path, after) }),
  };
}

function withoutSecrets(path: string, value: unknown): unknown {
  if (secretHeaders.test(`${path}.`) || secretOptions.test(path)) return hidden;
  if (typeof value === 'string') return withoutCredentials(value);
  if (Array.isArray(value)) return value.map((member) => withoutSecrets(path, member));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [name, withoutSecrets(`${path}.${name}`, member)]),
  );
}

/** Redacts the user info and the query of a URL: they can contain a password or a key. */
function withoutCredentials(text: string): string {
  if (!/^[a-z][a-z0-9+.-]*:\/\//i.test(text)) return text;
  return text.replace(/\/\/[^/?#]*@/, `//${hidden}@`).replace(/\?.*$/, `?${hidden}`);
}
