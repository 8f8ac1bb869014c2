/** The section of one function, class or type in the reference of the library. */
import ts from 'typescript';
import { commentOf, type Declaration, type Export } from './declarations.ts';
import { blocks, code, codeBlock, linkTo, prose, table } from './markdown.ts';
import { mentionedBy, type Shape } from './members.ts';
import { isOpaqueType, signatureOf, typeOf } from './signatures.ts';

export interface Entry extends Export, Shape {}

/** With more methods than this, a section begins with links to them. */
const mostWithoutIndex = 4;

/** The parts of the source that the section shows. */
export function shownOf({ declaration, members, bases }: Entry): readonly ts.Node[] {
  if (isOpaqueType(declaration)) return [];
  const hasMembers = ts.isClassDeclaration(declaration) || ts.isInterfaceDeclaration(declaration);
  return hasMembers ? [...bases, ...members] : [declaration];
}

export function entryText(entry: Entry, link: (to: Declaration) => string): string {
  const { name, declaration, bases } = entry;
  const members = isOpaqueType(declaration) ? [] : entry.members;
  // A method of an interface without a comment is only a row.
  const methods = members.filter(isMethod).filter((one) => ts.isClassElement(one) || commentOf(one).description !== '');
  const isRow = (node: ts.Node): boolean => !methods.some((method) => method === node);
  const titleOf = (method: ts.SignatureDeclaration): string =>
    method.name === undefined ? `new ${name}` : `${name}.${method.name.getText()}`;
  const typesIn = (nodes: readonly ts.Node[]): string => {
    const links = mentionedBy(nodes)
      .filter((one) => one !== declaration)
      .map(link);
    return links.length === 0 ? '' : `See ${links.join(', ')}.`;
  };
  const index = methods.map((method) => linkTo(titleOf(method), code(method.name?.getText() ?? 'new')));
  return blocks(
    `### ${code(name)}`,
    codeBlock('ts', signatureOf(declaration, bases)),
    commentText(declaration),
    table(['property', 'type', 'description'], members.filter(isRow).map(rowOf)),
    typesIn(shownOf(entry).filter(isRow)),
    index.length > mostWithoutIndex ? `**Methods:** ${index.join(', ')}` : '',
    ...methods.flatMap((method) => [
      `#### ${code(titleOf(method))}`,
      codeBlock('ts', signatureOf(method)),
      commentText(method),
      typesIn([method]),
    ]),
  );
}

function commentText(node: ts.Node): string {
  const { description, example } = commentOf(node);
  const language = /<\/|\/>/.test(example) ? 'tsx' : 'ts';
  return blocks(prose(description), example === '' ? '' : 'Example:', codeBlock(language, example));
}

function rowOf(member: ts.ClassElement | ts.TypeElement): readonly string[] {
  const name = member.name?.getText() ?? '';
  const isOptional = 'questionToken' in member && member.questionToken !== undefined;
  const written = isMethod(member) ? signatureOf(member).slice(name.length) : typeOf(member);
  const type = written.replace(/\/\*\*.*?\*\/|\breadonly (?=\w+\??:)/gs, '');
  return [
    code(isOptional ? `${name}?` : name),
    code(isOptional ? type.replace(/ \| undefined$/, '') : type),
    prose(commentOf(member).description),
  ];
}

function isMethod<Member extends ts.Node>(member: Member): member is Member & ts.SignatureDeclaration {
  return ts.isFunctionLike(member) && !ts.isAccessor(member);
}
