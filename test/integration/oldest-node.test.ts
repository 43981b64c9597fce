/** The source uses no function of Node that is newer than the oldest release that `engines` allows. */
import { join, relative } from 'node:path';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { ROOT } from '../support/documentation.js';

const OLDEST_MAJOR = 26;

/** `@since v26.1.0, v24.16.0` names the first release of each line, so one release after 26.0.0 is enough. */
function isTooNew(declaration: ts.Declaration): boolean {
  const since = ts.getJSDocTags(declaration).find(({ tagName }) => tagName.text === 'since');
  const releases = [...(ts.getTextOfJSDocComment(since?.comment) ?? '').matchAll(/v(\d+)\.(\d+)/g)];
  return releases.some(([, major, minor]) => Number(major) + Number(minor) / 1000 > OLDEST_MAJOR);
}

test('every name from the types of Node exists in Node 26.0', () => {
  const configuration: unknown = ts.readConfigFile(join(ROOT, 'tsconfig.build.json'), ts.sys.readFile).config;
  const { options, fileNames } = ts.parseJsonConfigFileContent(configuration, ts.sys, ROOT);
  const program = ts.createProgram(fileNames, options);
  // The checker also links the nodes to their parents, which the search for tags needs.
  const checker = program.getTypeChecker();
  const isOfNode = ({ fileName }: ts.SourceFile): boolean => fileName.includes('/@types/node/');
  const walk = (node: ts.Node, visit: (node: ts.Node) => void): void => {
    visit(node);
    node.forEachChild((child) => walk(child, visit));
  };

  // Resolving a name is slow, so only names that Node has added somewhere are resolved.
  const added = new Set<string>();
  for (const file of program.getSourceFiles().filter(isOfNode)) {
    walk(file, (node) => {
      const { name } = node as ts.NamedDeclaration;
      if (name !== undefined && ts.isIdentifier(name) && isTooNew(node as ts.Declaration))
        added.add(name.text);
    });
  }
  expect(added).toContain('BoundSocket');

  const found: string[] = [];
  for (const file of fileNames.map((name) => program.getSourceFile(name)!)) {
    walk(file, (node) => {
      if (!ts.isIdentifier(node)) return;
      const place = `${relative(ROOT, file.fileName)}: ${node.text}`;
      if (added.has(node.text)) {
        const symbol = checker.getSymbolAtLocation(node);
        const isAlias = symbol !== undefined && (symbol.flags & ts.SymbolFlags.Alias) !== 0;
        const declarations = (isAlias ? checker.getAliasedSymbol(symbol) : symbol)?.declarations ?? [];
        if (declarations.length > 0 && declarations.every(isTooNew)) found.push(place);
      }
    });
  }
  expect(found).toEqual([]);
});
