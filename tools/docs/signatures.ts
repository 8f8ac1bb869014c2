/**
 * Declarations as their users see them: without bodies, private members and the names inside destructured parameters.
 */
import ts from 'typescript';
import type { Declaration } from './declarations.ts';

/** The width at which the project's code is formatted. */
const lineWidth = 120;

/** Their bodies only repeat the types of other libraries, or the codes in errors.md. */
const opaqueTypes = new Set(['ErrorCode', 'ObservableClass', 'RequestHandler', 'SocketClient', 'UrqlForwarder']);

/**
 * A class or interface is only its first line, with the given `bases`. It is empty if it would only repeat the name.
 */
export function signatureOf(node: Declaration | ts.SignatureDeclaration, bases: readonly ts.Node[] = []): string {
  const name = node.name?.getText() ?? '';
  if (ts.isTypeAliasDeclaration(node)) {
    return isOpaqueType(node) ? `type ${name}${typeParametersOf(node)}` : node.getText().replace(/^export |;$/g, '');
  }
  if (ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node)) {
    if (node.typeParameters === undefined && bases.length === 0) return '';
    const head = `${ts.isClassDeclaration(node) ? 'class' : 'interface'} ${name}${typeParametersOf(node)}`;
    return bases.length === 0 ? head : `${head} extends ${bases.map((base) => base.getText()).join(', ')}`;
  }
  if (ts.isVariableDeclaration(node)) return `const ${name}${node.type === undefined ? ' =' : ':'} ${typeOf(node)}`;
  const head = ts.isConstructorDeclaration(node) ? `new ${node.parent.name?.text}` : name;
  const start = `${ts.isFunctionDeclaration(node) ? 'function ' : ''}${head}${typeParametersOf(node)}(`;
  const end = `)${node.type === undefined ? '' : `: ${node.type.getText()}`}`;
  const parameters = node.parameters.map(parameterText);
  const line = `${start}${parameters.join(', ')}${end}`;
  return line.length <= lineWidth ? line : `${start}\n${parameters.map((one) => `  ${one},\n`).join('')}${end}`;
}

/**
 * Whether a type is shown with its comment but no body, like a function. That also suits a conditional type, which is a
 * program for the compiler.
 */
export function isOpaqueType(node: Declaration): boolean {
  if (opaqueTypes.has(node.name?.getText() ?? '')) return true;
  return ts.isTypeAliasDeclaration(node) && ts.isConditionalTypeNode(node.type);
}

/** The written type of a property or variable, else its value. */
export function typeOf(node: ts.Node): string {
  const { type, initializer } = node as { readonly type?: ts.Node; readonly initializer?: ts.Node };
  return (type ?? initializer)?.getText() ?? '';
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
