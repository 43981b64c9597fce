/** Bundles programs as a user does: with the target and the format, and no other options. */
import { build } from 'esbuild';
import webpack from 'webpack';

export interface BundleRequest {
  /** The paths of the programs, by the names of their bundles. */
  readonly entries: Readonly<Record<string, string>>;
  readonly directory: string;
  readonly extension: 'cjs' | 'mjs';
  readonly isMinified: boolean;
}

/** Each resolves to the bundler's warnings and errors. */
export const BUNDLERS = {
  async esbuild({ entries, directory, extension, isMinified }: BundleRequest): Promise<string[]> {
    const { warnings } = await build({
      entryPoints: entries,
      outdir: directory,
      outExtension: { '.js': `.${extension}` },
      bundle: true,
      platform: 'node',
      format: extension === 'cjs' ? 'cjs' : 'esm',
      minify: isMinified,
    });
    return warnings.map(({ text }) => text);
  },

  webpack({ entries, directory, extension, isMinified }: BundleRequest): Promise<string[]> {
    const isModule = extension === 'mjs';
    const compiler = webpack({
      entry: entries,
      target: 'node',
      mode: 'production',
      optimization: { minimize: isMinified },
      output: { path: directory, filename: `[name].${extension}`, module: isModule },
    });
    return new Promise((resolve, reject) => {
      compiler.run((error, statistics) => {
        if (statistics === undefined) return reject(error);
        const { errors, warnings } = statistics.compilation;
        return resolve([...errors, ...warnings].map(({ message }) => message));
      });
    });
  },
};
