/** The package as `npm install` installs it into an empty project: unpacked from its tarball, with its dependencies. */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

const ROOT = resolve(import.meta.dirname, '../..');

interface PackageDescription {
  readonly dependencies: Readonly<Record<string, string>>;
  readonly bin: Readonly<Record<string, string>>;
}

export interface Outcome {
  /** Null if the program did not exit by itself. */
  readonly status: number | null;
  /** Standard output, then standard error. */
  readonly output: string;
}

const RUN_LIMIT_MS = 150_000;
/** A short program can hang at its end while a thread of V8 still optimizes code (https://github.com/nodejs/node/issues/54918). */
export const CLEAN_EXIT_FLAGS = ['--no-concurrent-recompilation'];

export class InstalledPackage {
  /** The project that uses the package. */
  readonly project = mkdtempSync(join(tmpdir(), 'vedette-project-'));
  readonly directory = join(this.project, 'node_modules', 'vedette');

  constructor() {
    this.write('package.json', '{ "private": true }\n');
    mkdirSync(this.directory, { recursive: true });
    // Does not build again, because other tests are using the build.
    execFileSync('npm', ['pack', '--ignore-scripts', '--pack-destination', this.project], {
      cwd: ROOT,
      stdio: 'ignore',
    });
    execFileSync('sh', ['-c', 'tar -xzf vedette-*.tgz -C node_modules/vedette --strip-components 1'], {
      cwd: this.project,
    });
    const description = JSON.parse(
      readFileSync(join(this.directory, 'package.json'), 'utf8'),
    ) as PackageDescription;
    this.link(...Object.keys(description.dependencies));
    mkdirSync(join(this.project, 'node_modules', '.bin'));
    for (const [name, path] of Object.entries(description.bin)) {
      symlinkSync(join('..', 'vedette', path), this.bin(name));
    }
  }

  /** The path of the link that npm creates for a command. */
  bin(name: string): string {
    return join(this.project, 'node_modules', '.bin', name);
  }

  /** Links development packages of Vedette into the project. */
  link(...names: readonly string[]): void {
    for (const name of names) {
      const path = join(this.project, 'node_modules', name);
      mkdirSync(dirname(path), { recursive: true });
      symlinkSync(join(ROOT, 'node_modules', name), path);
    }
  }

  /** @returns the path */
  write(name: string, text: string): string {
    const path = join(this.project, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    return path;
  }

  /** Copies the content of a directory into the project. */
  copy(subdirectory: string): void {
    cpSync(subdirectory, this.project, { recursive: true });
  }

  /** Runs Node in a directory of the project. */
  node(
    subdirectory: string,
    args: readonly string[],
    environment: Readonly<Record<string, string>> = {},
  ): Promise<Outcome> {
    const options = {
      cwd: join(this.project, subdirectory),
      env: this.environment(environment),
      timeout: RUN_LIMIT_MS,
    };
    return new Promise((resolve) => {
      const child = execFile(
        process.execPath,
        [...CLEAN_EXIT_FLAGS, ...args],
        options,
        (_error, stdout, stderr) =>
          resolve({ status: child.killed ? null : child.exitCode, output: stdout + stderr }),
      );
    });
  }

  /** The environment of a user's shell, without the variables that the test runner sets for its children. */
  environment(further: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
    const { NODE_OPTIONS: _, VITEST: __, NODE_ENV: ___, ...inherited } = process.env;
    return { ...inherited, NO_COLOR: '1', FORCE_COLOR: undefined, ...further };
  }

  remove(): void {
    rmSync(this.project, { recursive: true, force: true });
  }
}
