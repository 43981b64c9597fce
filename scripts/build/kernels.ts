/** Compiles src/data/kernels/code/ to WebAssembly with AssemblyScript, and puts the module in the place of dist/data/kernels/compiled.js. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { root, write } from './dist.ts';
import { noteCopied } from './third-party.ts';

const CODE = join(root, 'src', 'data', 'kernels', 'code');
const COMPILER = join(root, 'node_modules', 'assemblyscript', 'package.json');
const FLAGS = '-O3 --noAssert --runtime stub --enable simd --importMemory --noExportMemory'.split(' ');

export async function compileKernels(): Promise<void> {
  // The compiler adds parts of its standard library.
  noteCopied(COMPILER);
  const sources = readSources();
  // The compiler takes several seconds.
  const inputs = JSON.stringify([readFileSync(COMPILER, 'utf8'), FLAGS, [...sources]]);
  const hash = createHash('sha256').update(inputs).digest('hex').slice(0, 16);
  const cached = join(root, 'node_modules', '.cache', 'vedette', `kernels-${hash}.wasm`);
  if (!existsSync(cached)) {
    const code = await compile(sources);
    mkdirSync(dirname(cached), { recursive: true });
    writeFileSync(cached, code);
  }
  write('data/kernels/compiled.js', `export const COMPILED_KERNELS = '${readFileSync(cached, 'base64')}';\n`);
}

/** The texts by file name. NAME.as takes the place of NAME.ts. */
function readSources(): Map<string, string> {
  const names = readdirSync(CODE).filter((name) => name.endsWith('.ts'));
  return new Map(
    names.sort().map((name) => {
      const own = join(CODE, name.replace(/\.ts$/, '.as'));
      return [
        name,
        existsSync(own) ? readFileSync(own, 'utf8') : adapted(readFileSync(join(CODE, name), 'utf8')),
      ];
    }),
  );
}

/** AssemblyScript imports without `type` and without an extension. A comment that ends with `@inline` becomes that decorator. */
function adapted(text: string): string {
  return text
    .replace(/^(import|export) \{[^}]*\} from '[^']*';/gm, (line) => line.replace(/\btype |\.js(?=')/g, ''))
    .replace(/@inline \*\/\n/g, '*/ @inline\n');
}

async function compile(sources: ReadonlyMap<string, string>): Promise<string | Uint8Array> {
  const { main } = await import('assemblyscript/asc');
  let code: string | Uint8Array = '';
  const { error, stderr } = await main(['entry.ts', '--outFile', 'kernels.wasm', ...FLAGS], {
    readFile: (path) => sources.get(basename(path)) ?? null,
    writeFile: (_path, contents) => void (code = contents),
    listFiles: () => [],
  });
  if (error !== null) throw new Error(`The kernels do not compile:\n${stderr.toString()}`, { cause: error });
  return code;
}
