import { type ASTVisitor, GraphQLError, type NameNode, type ValidationContext } from 'graphql';

/**
 * A validation rule that rejects aliases and variables with the name `__proto__`. Results and variables are objects, in
 * which this name sets the prototype, so executors would lose the value. GraphQL reserves names with two leading
 * underscores anyway.
 */
export function noPrototypeNames(context: ValidationContext): ASTVisitor {
  const check = (name: NameNode | undefined): void => {
    if (name?.value !== '__proto__') return;
    context.reportError(new GraphQLError('Expected another name than __proto__.', { nodes: name }));
  };
  return {
    Field: ({ alias }) => check(alias),
    VariableDefinition: ({ variable }) => check(variable.name),
  };
}
