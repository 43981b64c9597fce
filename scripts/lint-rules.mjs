/** The project's own rules for the linter. .oxlintrc.json switches them on. */
import { standardTerms } from './lint-terms.mjs';
import { importProblem } from './source-layers.mjs';

/** Reports an import against the direction of the layers. */
const importDirection = {
  create(context) {
    const check = (node) => {
      const problem = node.source ? importProblem(context.filename, node.source.value) : null;
      if (problem !== null) context.report({ node: node.source, message: problem });
    };
    return { ImportDeclaration: check, ExportNamedDeclaration: check, ExportAllDeclaration: check };
  },
};

/** Reports code that fails inside a test runner, with its fake timers and its own `Error`. */
const worksInTestRunners = {
  create(context) {
    return {
      MemberExpression(node) {
        if (node.object.name !== 'process' || node.property.name !== 'nextTick') return;
        context.report({ node, message: 'Use soon() of src/base/platform/node/event-loop.ts.' });
      },
      BinaryExpression(node) {
        if (node.operator !== 'instanceof' || node.right.name !== 'Error') return;
        context.report({ node, message: 'Use isError() of src/base/platform/is-error.ts.' });
      },
    };
  },
};

/** Whether a name is the rest parameter of a function around it. Its callers are checked, so it is short. */
function isRestParameter(identifier) {
  for (let node = identifier.parent; node; node = node.parent) {
    const last = node.params?.at(-1);
    if (last?.type === 'RestElement' && last.argument.name === identifier.name) return true;
  }
  return false;
}

/** Whether the source decides how many elements an expression has at most. */
function hasFixedSize(node) {
  switch (node.type) {
    case 'ArrayExpression':
      return node.elements.every(
        (element) => element?.type !== 'SpreadElement' || hasFixedSize(element.argument),
      );
    case 'ConditionalExpression':
      return hasFixedSize(node.consequent) && hasFixedSize(node.alternate);
    case 'CallExpression':
      return node.callee.property?.name === 'map' && hasFixedSize(node.callee.object);
    case 'Identifier':
      return /^[A-Z][A-Z0-9_]+$/.test(node.name) || isRestParameter(node);
    default:
      return false;
  }
}

/** Whether a call is that of `Function.prototype.apply` or its like in `Reflect`, and not of a method named `apply`. */
function appliesList({ callee: { object, property }, arguments: [receiver, ...others] }) {
  if (object?.name === 'Reflect') return property.name === 'apply' || property.name === 'construct';
  if (property?.name !== 'apply' || others.length !== 1) return false;
  const owner = object.object;
  const isBuiltIn = /^[A-Z]/.test(owner?.name ?? '') || owner?.property?.name === 'prototype';
  return (
    isBuiltIn ||
    receiver.type === 'ThisExpression' ||
    receiver.raw === 'null' ||
    receiver.name === 'undefined'
  );
}

/** Reports a list that becomes the arguments of a call. Arguments lie on the stack, and some 120 000 overflow it. */
const noSpreadArguments = {
  create(context) {
    const message =
      'A long list overflows the stack. Pass the array, loop over it, or use src/base/platform/arrays.ts.';
    const check = (node) => {
      const lists = node.arguments
        .filter(({ type }) => type === 'SpreadElement')
        .map(({ argument }) => argument);
      if (appliesList(node)) lists.push(node.arguments.at(-1));
      for (const list of lists) if (!hasFixedSize(list)) context.report({ node: list, message });
    };
    return { CallExpression: check, NewExpression: check };
  },
};

/** Reports a wait whose outcome nobody reads. The test would go on after the limit, and could pass without its situation. */
const noIgnoredWait = {
  create(context) {
    return {
      ExpressionStatement({ expression }) {
        if (expression.callee?.property?.name !== 'holdsWithin') return;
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
