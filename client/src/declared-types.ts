/**
 * The types that an application declares for its topics and queues, and how calls find them by name. A call that
 * reads a topic has this form, so that a declaration decides, and otherwise a type argument as in `read<Order>('x')`:
 *
 * ```ts
 * function read<Body = unknown, Name extends string = string>(topic: Name): Message<BodyOf<Name, Body>>;
 * ```
 *
 * A call that writes takes `BodyFor<Name, Body>`, and a job has `JobPartOf<Group, 'result', Result>`.
 */

/**
 * The bodies of topics, by name or by a pattern such as `rooms/*`. It is empty until the application adds to it:
 * `declare module 'grapevine/client' { interface TopicTypes { 'rooms/*': string } }`.
 */
// biome-ignore lint/suspicious/noEmptyInterface: applications can add only to an interface.
export interface TopicTypes {}

/**
 * The jobs of groups, by name or pattern. Each of `body`, `result` and `progress` can be left out:
 * `declare module 'grapevine/client' { interface QueueTypes { invoices: { body: Order; result: string } } }`.
 */
// biome-ignore lint/suspicious/noEmptyInterface: applications can add only to an interface.
export interface QueueTypes {}

/** The body that readers of a topic, a pattern or a list of these get. `Otherwise` if none is declared. */
export type BodyOf<Name extends string | readonly string[], Otherwise = unknown> = [keyof Bodies] extends [never]
  ? Otherwise
  : ReadBody<Name extends readonly string[] ? Name[number] : Name, Otherwise>;

/** What can be published to a topic: its declared body, or the empty text that deletes a key. */
export type BodyFor<Name extends string, Otherwise = unknown> = [keyof Bodies] extends [never]
  ? Otherwise
  : Declared<Bodies, Name, Otherwise> | '';

/** The `body`, `result` or `progress` of the jobs of a group. `Otherwise` if it is not declared. */
export type JobPartOf<Group extends string, Part extends 'body' | 'result' | 'progress', Otherwise = unknown> = [
  keyof Bodies | keyof QueueTypes,
] extends [never]
  ? Otherwise
  : PartOf<
      Declared<QueueTypes, Group, unknown>,
      Part,
      Part extends 'body' ? Declared<Bodies, Group, Otherwise> : Otherwise
    >;

/** `Typed` if the application has declared the body of any topic, and otherwise `Untyped`. */
export type IfDeclared<Typed, Untyped> = [keyof Bodies] extends [never] ? Untyped : Typed;

/** A body as readers get it. Bytes come in base64, beside the property `bytes`. */
export type Received<Body> = Body extends Uint8Array | Blob ? string : Body;

/** The bodies of all declared topics. By default, a group reads the topic with the group's name. */
type Bodies = TopicTypes & {
  [Group in Exclude<keyof QueueTypes, keyof TopicTypes> as QueueTypes[Group] extends { body: unknown }
    ? Group
    : never]: PartOf<QueueTypes[Group], 'body', unknown>;
};

/** One property of a declaration. */
type PartOf<Job, Part extends string, Otherwise> = Job extends Record<Part, infer Type> ? Type : Otherwise;

/** A pattern also gets the body types of narrower declarations: `rooms/*` includes the body type of `rooms/index`. */
type ReadBody<Name, Otherwise> = Name extends unknown
  ? [Closest<keyof Bodies, Name>] extends [never]
    ? Otherwise
    : Received<
        Bodies[(Closest<keyof Bodies, Name> | Extract<keyof Bodies, NamesOf<Extract<Name, `${string}*`>>>) &
          keyof Bodies]
      >
  : never;

/** What a table declares for a name. */
type Declared<Table, Name, Otherwise> = Name extends unknown
  ? [Closest<keyof Table, Name>] extends [never]
    ? Otherwise
    : Table[Closest<keyof Table, Name> & keyof Table]
  : never;

/** The key that applies to a name: the name itself, or else the longest pattern that matches it. */
type Closest<Keys, Name> = Name extends Keys ? Name : Narrowest<Matching<Keys, Name>>;

/** The keys that match a name. A name that is only known to be a `string` matches none but `*`. */
type Matching<Keys, Name> = Keys extends unknown ? (Name extends NamesOf<Keys> ? Keys : never) : never;

/** The most specific of the patterns `Keys`: the pattern that matches none of the other patterns. */
type Narrowest<Keys, All = Keys> = Keys extends unknown
  ? [Extract<Exclude<All, Keys>, NamesOf<Keys>>] extends [never]
    ? Keys
    : never
  : never;

/** The names that a name or pattern stands for. */
type NamesOf<Key> = Key extends `${infer Prefix}*` ? `${Prefix}${string}` : Key;
