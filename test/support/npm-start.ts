/** Runs `npm start` without a user, on any system. */
import { spawn, spawnSync, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';

const IS_WINDOWS = process.platform === 'win32';

export class NpmStart {
  output = '';
  readonly #child: ChildProcessByStdio<null, Readable, null>;
  readonly #ended: Promise<unknown>;

  constructor(args: readonly string[], environment: NodeJS.ProcessEnv) {
    this.#child = spawn('npm', ['start', '--', ...args], {
      cwd: fileURLToPath(new URL('../..', import.meta.url)),
      env: { ...environment, NO_COLOR: '1' },
      // On Windows npm is a script for the shell, and there are no process groups.
      shell: IS_WINDOWS,
      detached: !IS_WINDOWS,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#ended = once(this.#child, 'close');
    this.#child.stdout.on('data', (chunk) => (this.output += String(chunk)));
  }

  /** Resolves to the match. */
  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    while (!pattern.test(this.output)) {
      const hasEnded = await Promise.race([
        once(this.#child.stdout, 'data').then(() => false),
        this.#ended.then(() => true),
      ]);
      if (hasEnded) throw new Error(`npm start has ended without printing ${pattern}:\n${this.output}`);
    }
    return pattern.exec(this.output)!;
  }

  /** Ends npm and all that it has started. */
  async stop(): Promise<void> {
    const { pid, exitCode, signalCode } = this.#child;
    if (exitCode === null && signalCode === null) {
      if (IS_WINDOWS) spawnSync('taskkill', ['/pid', String(pid), '/t', '/f']);
      else process.kill(-pid!, 'SIGINT');
    }
    await this.#ended;
  }
}
