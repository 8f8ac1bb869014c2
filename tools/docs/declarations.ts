/** Finds what a module exports by following its imports. It only parses: checking types would take seconds. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import ts from 'typescript';

export type Declaration =
  | ts.FunctionDeclaration
  | ts.ClassDeclaration
  | ts.InterfaceDeclaration
  | ts.TypeAliasDeclaration
  | ts.VariableDeclaration;

export interface Export {
  readonly name: string;
  readonly declaration: Declaration;
  /** Users can name the type, but cannot import a value: they cannot construct such a class. */
  readonly isTypeOnly: boolean;
}

const parsed = new Map<string, ts.SourceFile>();

export function parse(path: string): ts.SourceFile {
  const file = parsed.get(path) ?? ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.Latest, true);
  parsed.set(path, file);
  return file;
}

/** Throws if an export cannot be found, so that none is left out unnoticed. */
export function exportsOf(file: ts.SourceFile): readonly Export[] {
  return file.statements.flatMap((statement) => {
    if (!ts.isExportDeclaration(statement)) {
      return declarationsIn(statement)
        .filter((declaration) => ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Export)
        .map((declaration) => ({ name: declaration.name?.getText() ?? '', declaration, isTypeOnly: false }));
    }
    const { exportClause } = statement;
    if (exportClause === undefined || !ts.isNamedExports(exportClause)) {
      throw new Error(`${file.fileName}: expected exports by name, found ${statement.getText()}`);
    }
    return exportClause.elements.map(({ name, isTypeOnly }) => {
      const declaration = findDeclaration(file, name.text);
      if (declaration === undefined) throw new Error(`${file.fileName}: ${name.text} has no declaration`);
      return { name: name.text, declaration, isTypeOnly: isTypeOnly || statement.isTypeOnly };
    });
  });
}

/** Returns what a name means in a file; undefined for globals and the exports of other packages. */
export function findDeclaration(file: ts.SourceFile, name: string): Declaration | undefined {
  const own = file.statements.flatMap(declarationsIn).find((one) => one.name?.getText() === name);
  if (own !== undefined) return own;
  for (const statement of file.statements) {
    if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement)) continue;
    const names = ts.isImportDeclaration(statement) ? statement.importClause?.namedBindings : statement.exportClause;
    const from = statement.moduleSpecifier?.getText().slice(1, -1);
    if (names === undefined || !('elements' in names) || !from?.startsWith('.')) continue;
    const found = [...names.elements].find((element) => element.name.text === name);
    if (found === undefined) continue;
    return findDeclaration(parse(join(dirname(file.fileName), from)), (found.propertyName ?? found.name).text);
  }
  return undefined;
}

/** The two parts of the documentation comment before a node. Each is empty if it is missing. */
export function commentOf(node: ts.Node): { readonly description: string; readonly example: string } {
  const comment = ts.getJSDocCommentsAndTags(node).findLast(ts.isJSDoc)?.getText() ?? '';
  const [description = '', example = ''] = comment.replace(/^\/\*\*|\*\/$|^ +\*(?!\/) ?/gm, '').split(/^@example$/m);
  return { description: description.trim(), example: example.trim() };
}

function declarationsIn(statement: ts.Statement): readonly Declaration[] {
  if (ts.isVariableStatement(statement)) return statement.declarationList.declarations;
  const isDeclaration =
    ts.isFunctionDeclaration(statement) ||
    ts.isClassDeclaration(statement) ||
    ts.isInterfaceDeclaration(statement) ||
    ts.isTypeAliasDeclaration(statement);
  return isDeclaration ? [statement] : [];
}
