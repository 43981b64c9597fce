/** Extracts the commands and programs that a page shows, so that tests run exactly those. */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { headingsIn } from '../../scripts/reference/anchors.ts';

export const ROOT = resolve(import.meta.dirname, '../..');

export interface CodeBlock {
  readonly language: string;
  /** The name in the comment before the block, `<!-- example: name -->`; null: there is none. */
  readonly name: string | null;
  readonly text: string;
}

/** The text of a page, or of one section with its subsections: `docs/reference/security.md#required-permissions`. All functions here take both. */
export function textOf(page: string): string {
  const [file, wanted] = page.split('#') as [string, string?];
  const text = readFileSync(resolve(ROOT, file), 'utf8');
  if (wanted === undefined) return text;
  const headings = headingsIn(text);
  const first = headings.find(({ anchor }) => anchor === wanted);
  if (first === undefined) throw new Error(`${file} has no section ${wanted}`);
  const next = headings.find(({ level, offset }) => offset > first.offset && level <= first.level);
  return text.slice(first.offset, next?.offset);
}

/** All blocks of code of a page, in order. */
export function codeBlocks(page: string): CodeBlock[] {
  const blocks = textOf(page).matchAll(/(?:^ *<!-- example: ([^\n]+) -->\n\n)?^ *```(\S*)\n(.*?)^ *```$/gms);
  return [...blocks].map(([, name, language, code]) => ({
    language: language!,
    name: name ?? null,
    text: code!,
  }));
}

/** The blocks of shell commands of a page, in order. */
export function shellBlocks(page: string): string[] {
  return codeBlocks(page)
    .filter(({ language }) => language === 'sh')
    .map(({ text }) => text);
}

/** The JavaScript example with this name. */
export function exampleOf(page: string, name: string): string {
  const example = codeBlocks(page).find((block) => block.language === 'js' && block.name === name);
  if (example === undefined) throw new Error(`${page} has no example ${name}`);
  return example.text;
}

/** A directory in which programs find the package and the client libraries as in a project. */
export class GuideProject {
  readonly directory = mkdtempSync(join(tmpdir(), 'vedette-guide-'));

  constructor() {
    const modules = join(this.directory, 'node_modules');
    mkdirSync(modules);
    // On Windows a junction needs no privilege, but must lead to a directory.
    symlinkSync(ROOT, join(modules, 'vedette'), 'junction');
    for (const name of readdirSync(join(ROOT, 'node_modules')).filter((each) => !each.endsWith('.json'))) {
      symlinkSync(join(ROOT, 'node_modules', name), join(modules, name), 'junction');
    }
    this.write('package.json', '{ "type": "module" }\n');
  }

  /** @returns the path */
  write(name: string, text: string): string {
    const path = join(this.directory, name);
    writeFileSync(path, text);
    return path;
  }

  /**
   * The environment without the variables that the test runner sets for its children. The package's executables come
   * first on the path, which Windows calls `Path`.
   */
  environment(further: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
    const { NODE_OPTIONS: _, VITEST: __, NODE_ENV: ___, Path: ____, ...inherited } = process.env;
    return { ...inherited, PATH: [join(ROOT, 'bin'), process.env.PATH].join(delimiter), ...further };
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
