/** The project's own rules for the linter. .oxlintrc.json switches them on. */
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
        context.report({ node, message: 'Use soon() of src/platform/node/event-loop.ts.' });
      },
      BinaryExpression(node) {
        if (node.operator !== 'instanceof' || node.right.name !== 'Error') return;
        context.report({ node, message: 'Use isError() of src/platform/is-error.ts.' });
      },
    };
  },
};

export default {
  meta: { name: 'vedette' },
  rules: { 'import-direction': importDirection, 'works-in-test-runners': worksInTestRunners },
};
