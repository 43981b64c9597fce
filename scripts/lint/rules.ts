/** The project's own rules for the linter. .oxlintrc.json switches them on. */
import { nameOf, type Node, type NodeOf, type Rule } from './plugin-types.ts';
import { importProblem } from './source-layers.ts';
import { standardTerms } from './terms.ts';

type Call = NodeOf<'CallExpression' | 'NewExpression'>;

/** The two sides of `object.property`; undefined for any other node. */
function memberOf(node: Node | undefined): { object: Node; property: string | undefined } | undefined {
  return node?.type === 'MemberExpression'
    ? { object: node.object, property: nameOf(node.property) }
    : undefined;
}

/** Reports an import against the direction of the layers. */
const importDirection: Rule = {
  create(context) {
    const check = ({
      source,
    }: NodeOf<'ImportDeclaration' | 'ExportNamedDeclaration' | 'ExportAllDeclaration'>): void => {
      if (source === null) return;
      const problem = importProblem(context.filename, source.value);
      if (problem !== null) context.report({ node: source, message: problem });
    };
    return { ImportDeclaration: check, ExportNamedDeclaration: check, ExportAllDeclaration: check };
  },
};

/** Reports code that fails inside a test runner, with its fake timers and its own `Error`. */
const worksInTestRunners: Rule = {
  create(context) {
    return {
      MemberExpression(node) {
        if (nameOf(node.object) !== 'process' || nameOf(node.property) !== 'nextTick') return;
        context.report({ node, message: 'Use soon() of src/base/platform/node/event-loop.ts.' });
      },
      BinaryExpression(node) {
        if (node.operator !== 'instanceof' || nameOf(node.right) !== 'Error') return;
        context.report({ node, message: 'Use isError() of src/base/platform/is-error.ts.' });
      },
    };
  },
};

/** Whether a name is the rest parameter of a function around it. Its callers are checked, so it is short. */
function isRestParameter(identifier: NodeOf<'Identifier'>): boolean {
  for (let node: Node | null = identifier.parent; node; node = node.parent) {
    const last = 'params' in node ? node.params.at(-1) : undefined;
    if (last?.type === 'RestElement' && nameOf(last.argument) === identifier.name) return true;
  }
  return false;
}

/** Whether the source decides how many elements an expression has at most. */
function hasFixedSize(node: Node): boolean {
  switch (node.type) {
    case 'ArrayExpression':
      return node.elements.every(
        (element) => element?.type !== 'SpreadElement' || hasFixedSize(element.argument),
      );
    case 'ConditionalExpression':
      return hasFixedSize(node.consequent) && hasFixedSize(node.alternate);
    case 'CallExpression': {
      const method = memberOf(node.callee);
      return method?.property === 'map' && hasFixedSize(method.object);
    }
    case 'Identifier':
      return /^[A-Z][A-Z0-9_]+$/.test(node.name) || isRestParameter(node);
    default:
      return false;
  }
}

/** Whether a call is that of `Function.prototype.apply` or its like in `Reflect`, and not of a method named `apply`. */
function appliesList({ callee, arguments: [receiver, ...others] }: Call): boolean {
  const { object, property } = memberOf(callee) ?? {};
  if (nameOf(object) === 'Reflect') return property === 'apply' || property === 'construct';
  if (property !== 'apply' || others.length !== 1) return false;
  const owner = memberOf(object)?.object;
  const isBuiltIn = /^[A-Z]/.test(nameOf(owner) ?? '') || memberOf(owner)?.property === 'prototype';
  const isNull = receiver.type === 'Literal' && receiver.raw === 'null';
  return isBuiltIn || receiver.type === 'ThisExpression' || isNull || nameOf(receiver) === 'undefined';
}

/** Reports a list that becomes the arguments of a call. Arguments lie on the stack, and some 120 000 overflow it. */
const noSpreadArguments: Rule = {
  create(context) {
    const message =
      'A long list overflows the stack. Pass the array, loop over it, or use src/base/platform/arrays.ts.';
    const check = (node: Call): void => {
      const lists: Node[] = node.arguments.flatMap((each) =>
        each.type === 'SpreadElement' ? each.argument : [],
      );
      if (appliesList(node)) lists.push(node.arguments.at(-1)!);
      for (const list of lists) if (!hasFixedSize(list)) context.report({ node: list, message });
    };
    return { CallExpression: check, NewExpression: check };
  },
};

/** Reports a wait whose outcome nobody reads. The test would go on after the limit, and could pass without its situation. */
const noIgnoredWait: Rule = {
  create(context) {
    return {
      ExpressionStatement({ expression }) {
        if (expression.type !== 'CallExpression' || memberOf(expression.callee)?.property !== 'holdsWithin')
          return;
        context.report({
          node: expression,
          message: 'Use the result, or until(), which throws at its limit.',
        });
      },
    };
  },
};

export default {
  meta: { name: 'vedette' },
  rules: {
    'import-direction': importDirection,
    'no-ignored-wait': noIgnoredWait,
    'no-spread-arguments': noSpreadArguments,
    'standard-terms': standardTerms,
    'works-in-test-runners': worksInTestRunners,
  },
};
