/** A rule for the linter: names, file names and comments use the field's standard terms, which readers know and search for. */
import { basename } from 'node:path';
import { nameOf, type Node, type Rule } from './plugin-types.ts';

type Substitutes = readonly (readonly [pattern: RegExp, term: string])[];
type Location = { readonly node: Node } | Pick<Node, 'loc'>;

/** Each pattern is matched against lower-case words with single spaces. */
const SUBSTITUTES: Substitutes = [
  [/\bhand ?overs?\b/, 'switchover, or transfer'],
  [/\bfolders?\b/, 'directory'],
  [/\b(troubles?|objections?|obstacles?)\b/, 'error, blocker or reason'],
  [/\b(pulses?|signs? of life)\b/, 'heartbeat'],
  [/\b(mates?|fellows?)\b/, 'peer'],
  [/\bkeepers?\b/, 'controller'],
  [/\bpatience\b/, 'timeout'],
  [/\bhandicaps?\b/, 'election penalty'],
  [/\bwish(es)?\b/, 'desired'],
  [/\boutlook\b/, 'view, or prospect'],
  [/\bdamage[ds]?\b/, 'corruption'],
  [/\bby hand\b/, 'manually'],
  [/\bway back\b/, 'rollback'],
];

/** These words are fine in a sentence. */
const NAME_SUBSTITUTES: Substitutes = [
  ...SUBSTITUTES,
  [/^(most|longest|largest|greatest)\b.*\b(bytes|ms|seconds|ticks|length|count)$/, 'max'],
  [/^(least|fewest)\b.*\b(bytes|ms|seconds|ticks|length|count)$/, 'min'],
  [/\bat once\b/, 'immediately, concurrently, or per batch'],
];

const SUPERLATIVE_CONSTANT = /^(MOST|LONGEST|LARGEST|GREATEST|LEAST|FEWEST)_/;

function wordsOf(text: string): string {
  return text
    .replaceAll(/([a-z\d])([A-Z])/g, '$1 $2')
    .replaceAll(/[\s*_-]+/g, ' ')
    .toLowerCase();
}

/** Fields of interfaces and of objects are not checked, because stored and transmitted ones keep their names. */
export const standardTerms: Rule = {
  create(context) {
    const check = (text: string, substitutes: Substitutes, location: Location): void => {
      const words = wordsOf(text);
      for (const [pattern, term] of substitutes) {
        const match = pattern.exec(words);
        if (match) context.report({ ...location, message: `Instead of "${match[0].trim()}" write ${term}.` });
      }
    };
    const checkName = (node: Node | null): void => {
      const name = nameOf(node);
      if (node === null || name === undefined) return;
      if (SUPERLATIVE_CONSTANT.test(name))
        context.report({ node, message: 'Begin a limit with MAX_ or MIN_.' });
      else check(name, NAME_SUBSTITUTES, { node });
    };
    const checkId = (node: Node): void => checkName('id' in node ? node.id : null);
    const checkKey = (node: Node): void => checkName('key' in node ? node.key : null);
    const checkFunction = (node: Node): void => {
      checkId(node);
      for (const each of 'params' in node ? node.params : [])
        checkName(each.type === 'TSParameterProperty' ? each.parameter : each);
    };
    return {
      Program(node) {
        check(basename(context.filename, '.ts'), NAME_SUBSTITUTES, { node });
        for (const { value, loc } of context.sourceCode.getAllComments())
          check(value.replaceAll(/`[^`]*`|\{@link [^}]*\}|@param \w+/g, '.'), SUBSTITUTES, { loc });
      },
      VariableDeclarator: checkId,
      ClassDeclaration: checkId,
      TSInterfaceDeclaration: checkId,
      TSTypeAliasDeclaration: checkId,
      MethodDefinition: checkKey,
      PropertyDefinition: checkKey,
      FunctionDeclaration: checkFunction,
      FunctionExpression: checkFunction,
      ArrowFunctionExpression: checkFunction,
    };
  },
};
