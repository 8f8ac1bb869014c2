/** What users see of a class or interface, and to which other declarations that leads. */
import ts from 'typescript';
import { type Declaration, type Export, findDeclaration } from './declarations.ts';

export interface Shape {
  readonly members: readonly (ts.ClassElement | ts.TypeElement)[];
  /** The types that it extends, and whose members are not in `members`. */
  readonly bases: readonly ts.Node[];
}

/**
 * The members of a base that is not `exported` count as its own, because how the source divides them is of no use to a
 * reader.
 */
export function shapeOf({ declaration, isTypeOnly }: Export, exported: ReadonlySet<Declaration>): Shape {
  if (!ts.isInterfaceDeclaration(declaration) && !ts.isClassDeclaration(declaration)) return { members: [], bases: [] };
  const clause = declaration.heritageClauses?.find(({ token }) => token === ts.SyntaxKind.ExtendsKeyword);
  const inherited = (clause?.types ?? []).map((type): Shape => {
    const name = type.expression.getText();
    const base = findDeclaration(declaration.getSourceFile(), name);
    const isMerged =
      base !== undefined && ts.isInterfaceDeclaration(base) && !exported.has(base) && keepsNames(type, base);
    return isMerged ? shapeOf({ name, declaration: base, isTypeOnly }, exported) : { members: [], bases: [type] };
  });
  const own = [...declaration.members].filter((member) => isShown(member, isTypeOnly));
  return {
    members: [...inherited.flatMap(({ members }) => members), ...own],
    bases: inherited.flatMap(({ bases }) => bases),
  };
}

/** The declarations that these nodes mention outside of function bodies. */
export function mentionedBy(nodes: readonly ts.Node[]): readonly Declaration[] {
  const found = new Set<Declaration | undefined>();
  const visit = (node: ts.Node): void => {
    const add = (name: ts.Node) => found.add(findDeclaration(node.getSourceFile(), name.getText()));
    if (ts.isTypeReferenceNode(node)) add(node.typeName);
    if (ts.isExpressionWithTypeArguments(node)) add(node.expression);
    if (ts.isTypeQueryNode(node)) add(node.exprName);
    if (!ts.isBlock(node)) node.forEachChild(visit);
  };
  nodes.forEach(visit);
  return [...found].filter((one) => one !== undefined);
}

/** Whether the members of `base` can be shown as they are written: each type argument has the name of its parameter. */
function keepsNames({ typeArguments }: ts.ExpressionWithTypeArguments, base: ts.InterfaceDeclaration): boolean {
  return base.typeParameters?.every(({ name }, index) => typeArguments?.[index]?.getText() === name.text) ?? true;
}

/**
 * Hides private members, the `name` and `message` that errors override, and what needs a class that users cannot
 * import.
 */
function isShown(member: ts.ClassElement | ts.TypeElement, isTypeOnly: boolean): boolean {
  const flags = ts.getCombinedModifierFlags(member);
  const needsValue = ts.isConstructorDeclaration(member) || (flags & ts.ModifierFlags.Static) !== 0;
  const isHidden =
    member.name?.getText().startsWith('#') || (flags & (ts.ModifierFlags.Private | ts.ModifierFlags.Override)) !== 0;
  return !isHidden && !(needsValue && isTypeOnly);
}
