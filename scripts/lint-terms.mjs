/** A rule for the linter: names, file names and comments use the field's standard terms, which readers know and search for. */
import { basename } from 'node:path';

/** Each pattern is matched against lower-case words with single spaces. */
const SUBSTITUTES = [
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
const NAME_SUBSTITUTES = [
  ...SUBSTITUTES,
  [/^(most|longest|largest|greatest)\b.*\b(bytes|ms|seconds|ticks|length|count)$/, 'max'],
  [/^(least|fewest)\b.*\b(bytes|ms|seconds|ticks|length|count)$/, 'min'],
  [/\bat once\b/, 'immediately, concurrently, or per batch'],
];

const SUPERLATIVE_CONSTANT = /^(MOST|LONGEST|LARGEST|GREATEST|LEAST|FEWEST)_/;

function wordsOf(text) {
  return text
    .replaceAll(/([a-z\d])([A-Z])/g, '$1 $2')
    .replaceAll(/[\s*_-]+/g, ' ')
    .toLowerCase();
}

/** Fields of interfaces and of objects are not checked, because stored and transmitted ones keep their names. */
export const standardTerms = {
  create(context) {
    const check = (text, substitutes, location) => {
      const words = wordsOf(text);
      for (const [pattern, term] of substitutes) {
        const match = pattern.exec(words);
        if (match) context.report({ ...location, message: `Instead of "${match[0].trim()}" write ${term}.` });
      }
    };
    const checkName = (node) => {
      if (node?.name === undefined) return;
      if (SUPERLATIVE_CONSTANT.test(node.name))
        context.report({ node, message: 'Begin a limit with MAX_ or MIN_.' });
      else check(node.name, NAME_SUBSTITUTES, { node });
    };
    const checkId = ({ id }) => checkName(id);
    const checkKey = ({ key }) => checkName(key);
    const checkFunction = ({ id, params }) =>
      [id, ...params].forEach((each) => checkName(each?.parameter ?? each));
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
