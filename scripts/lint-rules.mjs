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

export default { meta: { name: 'vedette' }, rules: { 'import-direction': importDirection } };
