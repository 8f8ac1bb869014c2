import type jsonata from 'jsonata';

/** What matters here of a node in the syntax tree of JSONata. */
interface Node {
  readonly type?: string;
  readonly value?: unknown;
  readonly position?: number;
  readonly procedure?: Node;
  readonly arguments?: readonly Node[];
  readonly lhs?: Node;
  readonly rhs?: Node;
  /** The variable of `@$name`. */
  readonly focus?: string;
}

/** Describes the first call of a function that JSONata does not have, and that no part of the expression defines. */
export async function unknownFunctionIn(expression: string, compile: typeof jsonata): Promise<string | undefined> {
  const nodes = nodesOf(compile(expression).ast());
  // `$` and `$$` are the context.
  const defined = new Set<unknown>(['', '$', ...nodes.flatMap(variablesDefinedBy)]);
  for (const node of nodes) {
    const callee = node.type === 'apply' ? node.rhs : node.procedure;
    if (callee?.type !== 'variable' || defined.has(callee.value)) continue;
    const builtIn: unknown = await compile(`$${callee.value}`).evaluate(null);
    if (builtIn === undefined) return `there is no function $${callee.value} at character ${callee.position}`;
  }
  return undefined;
}

function nodesOf(root: object): Node[] {
  // The loop also visits the nodes that it adds.
  const nodes = new Set([root]);
  for (const node of nodes) {
    for (const child of Object.values(node)) if (typeof child === 'object' && child !== null) nodes.add(child);
  }
  return [...nodes];
}

function variablesDefinedBy(node: Node): unknown[] {
  if (node.type === 'lambda') return (node.arguments ?? []).map(({ value }) => value);
  return [node.type === 'bind' ? node.lhs?.value : node.focus];
}
