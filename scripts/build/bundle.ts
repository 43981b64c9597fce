/** Makes one file of a module and everything that it imports. */
import { createHash } from 'node:crypto';
import { rolldown, type InputOptions, type OutputChunk, type OutputOptions } from 'rolldown';
import { write } from './dist.ts';
import { noteCopied } from './third-party.ts';

export async function bundle(input: InputOptions, output: OutputOptions): Promise<OutputChunk> {
  const build = await rolldown({ platform: 'node', logLevel: 'warn', ...input });
  // The comments of the sources would count towards the size of the package, and of a user's bundle.
  const comments = { legal: true, jsdoc: false };
  // `import` does not work in code from a cache, so CommonJS bundles load each other by `require`.
  const generated = await build.generate({
    codeSplitting: false,
    dynamicImportInCjs: false,
    comments,
    ...output,
  });
  const [chunk] = generated.output;
  chunk.moduleIds.forEach(noteCopied);
  return chunk;
}

/** Writes the code of an executable in the form that bin/compiled-bundle.js needs: ASCII text after its hash. */
export function writeCacheable(path: string, bundled: string): void {
  const escape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  const code = withConstantClasses(bundled).replace(/[^\0-\x7f]/g, escape);
  const hash = createHash('sha256').update(code).digest('hex').slice(0, 16);
  write(path, `// ${hash}\n${code}`);
}

/** The bundler declares classes as variables, which V8 has to read and check at every use. */
export function withConstantClasses(code: string): string {
  // It may append other variables without a value, which a `const` cannot have.
  return code.replace(
    /^var ([\w$]+ = class\b(?:.*\{\}|[^]*?^\}))(?:;|, ([\w$, ]+);)$/gm,
    (_, declaration: string, others: string | undefined) =>
      others === undefined ? `const ${declaration};` : `const ${declaration}; var ${others};`,
  );
}
