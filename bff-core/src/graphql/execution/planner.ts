import {
  defaultFieldResolver,
  type FieldNode,
  type GraphQLAbstractType,
  GraphQLError,
  type GraphQLField,
  type GraphQLLeafType,
  type GraphQLObjectType,
  type GraphQLOutputType,
  type GraphQLResolveInfo,
  getArgumentValues,
  getNullableType,
  isLeafType,
  isListType,
  isNonNullType,
  isObjectType,
  locatedError,
  OperationTypeNode,
  responsePathAsArray,
  type ValidatedExecutionArgs,
} from 'graphql';
import { collectFields, type FieldNodes, type Selecting } from './collect-fields.ts';
import type { FieldErrors, Path } from './field-errors.ts';

/** Turns a value into the part of the result at `path`. Returns a promise only if a resolver below it does. */
type Plan = (value: unknown, path: Path) => unknown;

/** The plans of an object's fields, each with its key in the result. */
type FieldPlans = readonly { readonly key: string; readonly plan: Plan }[];

const noArguments = Object.freeze({});

/**
 * Makes the plans of one execution. A plan is a closure that knows the resolver of a field and how to complete its
 * type, so the items of a list share that work. Plans are not kept, so they need no limit and no key.
 */
export class Planner {
  readonly #args: ValidatedExecutionArgs;
  readonly #errors: FieldErrors;
  readonly #arguments = new Map<GraphQLField, Map<FieldNode, object>>();

  constructor(args: ValidatedExecutionArgs, errors: FieldErrors) {
    this.#args = args;
    this.#errors = errors;
  }

  /** Returns the plan that turns the root value into `data`. */
  operation(): Plan {
    const { schema, operation } = this.#args;
    const type = schema.getRootType(operation.operation);
    if (type == null) throw new GraphQLError(`This API has no ${operation.operation}s.`, { nodes: operation });
    const fields = this.#fields(type, [operation]);
    return operation.operation === OperationTypeNode.MUTATION ? inTurn(type, fields) : atOnce(type, fields);
  }

  #fields(type: GraphQLObjectType, parents: readonly Selecting[]): FieldPlans {
    const fields = collectFields(this.#args, type, parents);
    return Array.from(fields, ([key, nodes]) => ({ key, plan: this.#field(type, nodes) }));
  }

  #field(parentType: GraphQLObjectType, nodes: FieldNodes): Plan {
    const { schema, contextValue } = this.#args;
    const [node] = nodes;
    const fieldName = node.name.value;
    const field = schema.getField(parentType, fieldName);
    if (field === undefined) throw new RangeError(`Expected a valid document, found the field ${fieldName}.`);
    // The resolvers of graphql-js read only these members, and `requirePlannable` refuses other resolvers that take
    // `info`.
    const known: Partial<GraphQLResolveInfo> = { schema, parentType, fieldName, fieldNodes: nodes };
    const info = known as GraphQLResolveInfo;
    const resolve = field.resolve ?? defaultFieldResolver;
    const complete = this.#position(field.type, info);
    return (source, path) => {
      let value: unknown;
      try {
        value = resolve(source, this.#argumentsOf(field, node), contextValue, info);
      } catch (error) {
        return this.#fail(error, field.type, info, path);
      }
      return complete(value, path);
    };
  }

  /** Lists and fragments can repeat a field thousands of times. Its resolver then gets the same object each time. */
  #argumentsOf(field: GraphQLField, node: FieldNode): object {
    if (field.args.length === 0) return noArguments;
    const byNode = this.#arguments.getOrInsertComputed(field, () => new Map());
    return byNode.getOrInsertComputed(node, () => getArgumentValues(field, node, this.#args.variableValues));
  }

  /** Plans a field or an item of a list, whose value can be a promise, an error or null. */
  #position(type: GraphQLOutputType, info: GraphQLResolveInfo): Plan {
    const completeValue = this.#value(type, info);
    const guarded = (pending: Promise<unknown>, path: Path): Promise<unknown> =>
      pending.catch((error: unknown) => this.#fail(error, type, info, path));
    // If an error has set the position to null meanwhile, the resolvers below it need not run.
    const completeLater = (pending: Promise<unknown>, path: Path): Promise<unknown> =>
      pending.then((value) => (this.#errors.hasNulled(path) ? null : complete(value, path)));
    const complete: Plan = (value, path) => {
      if (value instanceof Promise) return completeLater(value, path);
      if (value instanceof Error) throw value;
      if (value !== null && value !== undefined) return completeValue(value, path);
      if (isNonNullType(type)) throw new Error(`Cannot return null for non-nullable field ${nameOf(info)}.`);
      return null;
    };
    return (value, path) => {
      try {
        const completed = complete(value, path);
        return completed instanceof Promise ? guarded(completed, path) : completed;
      } catch (error) {
        return this.#fail(error, type, info, path);
      }
    };
  }

  /** Sets a position to null if its type allows that, and otherwise throws the error to the parent position. */
  #fail(error: unknown, type: GraphQLOutputType, { fieldNodes }: GraphQLResolveInfo, path: Path): null {
    const located = locatedError(error, fieldNodes, responsePathAsArray(path));
    if (isNonNullType(type)) throw located;
    this.#errors.add(located, path);
    return null;
  }

  #value(declared: GraphQLOutputType, info: GraphQLResolveInfo): Plan {
    const type = getNullableType(declared);
    if (isLeafType(type)) return leaf(type, info);
    if (isListType(type)) return list(this.#position(type.ofType, info));
    return isObjectType(type) ? this.#object(type, info) : this.#abstract(type, info);
  }

  /** The fields are planned when the first value arrives, so that a plan is never larger than its result. */
  #object(type: GraphQLObjectType, { fieldNodes }: GraphQLResolveInfo): Plan {
    let plan: Plan | undefined;
    return (value, path) => {
      plan ??= atOnce(type, this.#fields(type, fieldNodes));
      return plan(value, path);
    };
  }

  #abstract(type: GraphQLAbstractType, info: GraphQLResolveInfo): Plan {
    const { schema, contextValue } = this.#args;
    const plans = new Map<unknown, Plan>(schema.getPossibleTypes(type).map((of) => [of.name, this.#object(of, info)]));
    return (value, path) => {
      const completeAs = (name: unknown): unknown => {
        const plan = plans.get(name);
        if (plan === undefined) throw new Error(`Expected a type of ${type} for ${nameOf(info)}, found ${name}.`);
        return plan(value, path);
      };
      const name = type.resolveType?.(value, contextValue, info, type);
      return name instanceof Promise ? name.then(completeAs) : completeAs(name);
    };
  }
}

function leaf(type: GraphQLLeafType, info: GraphQLResolveInfo): Plan {
  return (value) => {
    const coerced = type.coerceOutputValue(value);
    if (coerced === null || coerced === undefined) throw new Error(`Expected a value of ${type} for ${nameOf(info)}.`);
    return coerced;
  };
}

function list(completeItem: Plan): Plan {
  return (items, prev) => {
    const result: unknown[] = [];
    const waiting: Promise<unknown>[] = [];
    const all = [...(items as Iterable<unknown>)];
    // If an item throws at once, the later items are never awaited.
    for (const item of all) if (item instanceof Promise) item.catch(ignore);
    for (const item of all) {
      const key = result.length;
      const value = completeItem(item, { prev, key, typename: undefined });
      result.push(value);
      if (value instanceof Promise) waiting.push(fillLater(result, key, value));
    }
    return waiting.length === 0 ? result : whenFilled(result, waiting);
  };
}

/** Starts all fields of an object without waiting for any. */
function atOnce({ name: typename }: GraphQLObjectType, fields: FieldPlans): Plan {
  // An object without a prototype is slower to fill and to serialize, so it is used only if an alias is `__proto__`.
  const hasProto = fields.some(({ key }) => key === '__proto__');
  return (source, prev) => {
    const result: Record<string, unknown> = hasProto ? Object.create(null) : {};
    const waiting: Promise<unknown>[] = [];
    for (const { key, plan } of fields) {
      const value = plan(source, { prev, key, typename });
      result[key] = value;
      if (value instanceof Promise) waiting.push(fillLater(result, key, value));
    }
    return waiting.length === 0 ? result : whenFilled(result, waiting);
  };
}

/** Starts each field of a mutation when the previous field has ended. */
function inTurn({ name: typename }: GraphQLObjectType, fields: FieldPlans): Plan {
  return async (source, prev) => {
    const result: Record<string, unknown> = Object.create(null);
    for (const { key, plan } of fields) result[key] = await plan(source, { prev, key, typename });
    return result;
  };
}

function fillLater(target: object, key: string | number, pending: Promise<unknown>): Promise<unknown> {
  const filled = pending.then((value) => Reflect.set(target, key, value));
  // If a later sibling throws at once, this promise is never awaited.
  filled.catch(ignore);
  return filled;
}

function whenFilled(result: object, waiting: readonly Promise<unknown>[]): Promise<object> {
  return Promise.all(waiting).then(() => result);
}

function nameOf({ parentType, fieldName }: GraphQLResolveInfo): string {
  return `${parentType}.${fieldName}`;
}

function ignore(): void {}
