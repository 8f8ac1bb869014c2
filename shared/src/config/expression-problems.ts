import type { Config } from './schema.ts';

interface ExpressionProblem {
  /** Of the option. */
  readonly path: readonly string[];
  readonly message: string;
}

/** Returns the syntax errors in the JSONata expressions of a configuration. */
export async function expressionProblems({ bridge, webhooks }: Config): Promise<ExpressionProblem[]> {
  const parts = [
    ...Object.entries(bridge.routes).map(([name, part]) => ({ path: ['bridge', 'routes', name], part })),
    ...Object.entries(webhooks.endpoints).map(([name, part]) => ({ path: ['webhooks', 'endpoints', name], part })),
  ];
  const problems: ExpressionProblem[] = [];
  for (const { path, part } of parts) {
    for (const option of ['filter', 'body'] as const) {
      const expression = part.jsonata?.[option];
      const message = expression === undefined ? undefined : await syntaxErrorIn(expression);
      if (message !== undefined) problems.push({ path: [...path, 'jsonata', option], message });
    }
  }
  return problems;
}

async function syntaxErrorIn(expression: string): Promise<string | undefined> {
  const { default: jsonata } = await import('jsonata');
  try {
    jsonata(expression);
    return undefined;
  } catch (error) {
    return describeExpressionError(error);
  }
}

/** JSONata throws plain objects. The built-in functions of JavaScript that it calls throw errors without a position. */
export function describeExpressionError(error: unknown): string {
  const { message = 'unknown error', position, code } = error as { message?: string; position?: number; code?: string };
  const place = position === undefined ? '' : ` at character ${position}`;
  return `${message}${place}${code === undefined ? '' : ` [${code}]`}`;
}
