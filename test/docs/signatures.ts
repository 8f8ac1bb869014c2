/** Declarations as their users see them: without bodies, private members and the names inside destructured parameters. */
import ts from 'typescript';
import { type Declaration, type Export, findDeclaration } from './declarations.ts';

/** The width at which the project's code is formatted. */
const lineWidth = 120;

/** A class or interface is only its first line; `membersOf` returns the rest. */
export function signatureOf(node: Declaration | ts.SignatureDeclaration): string {
  const name = node.name?.getText() ?? '';
  if (ts.isTypeAliasDeclaration(node)) return node.getText().replace(/^export |;$/g, '');
  if (ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node)) {
    const head = `${ts.isClassDeclaration(node) ? 'class' : 'interface'} ${name}${typeParametersOf(node)}`;
    return [head, ...(node.heritageClauses ?? []).map((clause) => clause.getText())].join(' ');
  }
  if (ts.isVariableDeclaration(node)) return `const ${name}${node.type === undefined ? ' =' : ':'} ${typeOf(node)}`;
  const head = ts.isConstructorDeclaration(node) ? `new ${node.parent.name?.text}` : name;
  const start = `${ts.isFunctionDeclaration(node) ? 'function ' : ''}${head}${typeParametersOf(node)}(`;
  const end = `)${node.type === undefined ? '' : `: ${node.type.getText()}`}`;
  const parameters = node.parameters.map(parameterText);
  const line = `${start}${parameters.join(', ')}${end}`;
  return line.length <= lineWidth ? line : `${start}\n${parameters.map((one) => `  ${one},\n`).join('')}${end}`;
}

/** The written type of a property or variable, else its value. */
export function typeOf(node: ts.Node): string {
  const { type, initializer } = node as { readonly type?: ts.Node; readonly initializer?: ts.Node };
  return (type ?? initializer)?.getText() ?? '';
}

/** The members that users can reach. The `name` of an error class only repeats the name of the class. */
export function membersOf({ declaration, isTypeOnly }: Export): readonly (ts.ClassElement | ts.TypeElement)[] {
  if (ts.isInterfaceDeclaration(declaration)) return declaration.members;
  if (!ts.isClassDeclaration(declaration)) return [];
  return declaration.members.filter((member) => {
    const flags = ts.getCombinedModifierFlags(member);
    const needsValue = ts.isConstructorDeclaration(member) || (flags & ts.ModifierFlags.Static) !== 0;
    const isPrivate = member.name?.getText().startsWith('#') || (flags & ts.ModifierFlags.Private) !== 0;
    const repeatsName = typeOf(member) === `'${declaration.name?.text}'`;
    return !isPrivate && !(needsValue && isTypeOnly) && !repeatsName;
  });
}

/** The declarations that the signatures of an export and of its members mention. */
export function mentionedBy(entry: Export): readonly Declaration[] {
  const { declaration } = entry;
  const names = new Set<string>();
  const visit = (node: ts.Node): void => {
    if (ts.isTypeReferenceNode(node)) names.add(node.typeName.getText());
    if (ts.isExpressionWithTypeArguments(node)) names.add(node.expression.getText());
    if (ts.isTypeQueryNode(node)) names.add(node.exprName.getText());
    const isHidden = ts.isClassElement(node) && !membersOf(entry).includes(node);
    if (!ts.isBlock(node) && !isHidden) node.forEachChild(visit);
  };
  visit(declaration);
  return [...names]
    .flatMap((name) => findDeclaration(declaration.getSourceFile(), name) ?? [])
    .filter((one) => one !== declaration);
}

function typeParametersOf({ typeParameters }: { readonly typeParameters?: readonly ts.Node[] | undefined }): string {
  return typeParameters === undefined ? '' : `<${typeParameters.map((one) => one.getText()).join(', ')}>`;
}

function parameterText({ dotDotDotToken, name, questionToken, type, initializer }: ts.ParameterDeclaration): string {
  if (type === undefined) return `${name.getText()} = ${initializer?.getText()}`;
  // A destructured parameter is named by the last word of its type.
  const word = /([A-Z][a-z]+)$/.exec(type.getText())?.[1]?.toLowerCase() ?? 'options';
  const label = `${dotDotDotToken ? '...' : ''}${ts.isIdentifier(name) ? name.text : word}`;
  return `${label}${questionToken || initializer ? '?' : ''}: ${type.getText()}`;
}
