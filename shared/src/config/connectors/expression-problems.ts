import type { Config } from '../schema.ts';
import { unknownFunctionIn } from './unknown-functions.ts';

export interface ExpressionProblem {
  /** The path of the option that contains the expression. */
  readonly path: readonly string[];
  readonly message: string;
  /** False for an unknown function, which fails only for the messages that reach its call. */
  readonly isSyntaxError: boolean;
}

/** Returns the syntax errors and unknown functions in the JSONata expressions of a configuration. */
export async function expressionProblems({ bridge, webhooks }: Config): Promise<ExpressionProblem[]> {
  const parts = [
    ...Object.entries(bridge.routes).map(([name, part]) => ({ path: ['bridge', 'routes', name], part })),
    ...Object.entries(webhooks.endpoints).map(([name, part]) => ({ path: ['webhooks', 'endpoints', name], part })),
  ];
  const problems: ExpressionProblem[] = [];
  for (const { path, part } of parts) {
    for (const option of ['filter', 'body'] as const) {
      const expression = part.jsonata?.[option];
      const problem = expression === undefined ? undefined : await problemIn(expression);
      if (problem !== undefined) problems.push({ path: [...path, 'jsonata', option], ...problem });
    }
  }
  return problems;
}

async function problemIn(expression: string): Promise<Omit<ExpressionProblem, 'path'> | undefined> {
  const { default: jsonata } = await import('jsonata');
  try {
    const message = await unknownFunctionIn(expression, jsonata);
    return message === undefined ? undefined : { message, isSyntaxError: false };
  } catch (error) {
    return { message: describeExpressionError(error), isSyntaxError: true };
  }
}

/**
 * JSONata throws plain objects. The built-in functions of JavaScript that JSONata calls throw errors without a
 * position.
 */
export function describeExpressionError(error: unknown): string {
  const { message = 'unknown error', position, code } = error as { message?: string; position?: number; code?: string };
  const place = position === undefined ? '' : ` at character ${position}`;
  return `${message}${place}${code === undefined ? '' : ` [${code}]`}`;
}
