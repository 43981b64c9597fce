/**
 * Runs a program in a pseudo-terminal and acts as its user. The pseudo-terminal comes from `script` of util-linux,
 * which is part of every Linux distribution, so no native package is needed.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { Screen } from './screen.js';

const COLUMNS = 100;
const LIMIT_MS = 60_000;

export class PseudoTerminal {
  readonly screen = new Screen(COLUMNS);
  private readonly child: ChildProcess;
  private readonly exited: Promise<number>;
  private hasEnded = false;
  private readonly watchers = new Set<() => void>();

  /** @param command the program and its arguments, without quotes in them */
  constructor(command: readonly string[], environment: NodeJS.ProcessEnv) {
    const args = command.map((word) => `'${word}'`).join(' ');
    this.child = spawn(
      'script',
      // With -e, `script` exits with the program's status.
      ['-q', '-f', '-e', '-E', 'always', '-c', `stty rows 1000 cols ${COLUMNS}; exec ${args}`, '/dev/null'],
      {
        env: { ...process.env, NO_COLOR: '', ...environment, TERM: 'xterm', SHELL: '/bin/sh' },
        stdio: 'pipe',
      },
    );
    this.child.stdin!.on('error', () => undefined);
    this.child.stdout!.setEncoding('latin1').on('data', (text: string) => {
      this.screen.write(text);
      this.notifyWatchers();
    });
    this.exited = new Promise((resolve) => {
      this.child.once('close', (status) => {
        this.hasEnded = true;
        resolve(status ?? -1);
        this.notifyWatchers();
      });
    });
  }

  /** Sends keys without waiting for the screen. */
  press(keys: string): void {
    this.child.stdin!.write(Buffer.from(keys, 'latin1'));
  }

  /** Resolves when the screen meets the condition. Rejects with the screen's text after a timeout. */
  async sees(what: string, isSeen: (screen: Screen) => boolean): Promise<void> {
    await this.until(what, () => isSeen(this.screen));
  }

  /** Resolves to the exit status. */
  async ends(): Promise<number> {
    await this.until('the end of the program', () => this.hasEnded);
    return await this.exited;
  }

  /** Ends the program in any state by closing its terminal. */
  async close(): Promise<void> {
    this.child.kill('SIGTERM');
    await this.exited;
  }

  private until(what: string, holds: () => boolean): Promise<void> {
    if (holds()) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const settle = (outcome: () => void): void => {
        clearTimeout(limit);
        this.watchers.delete(watch);
        outcome();
      };
      const fail = (why: string) => (): void =>
        reject(new Error(`${why} before ${what} could be seen on:\n${this.screen.text}`));
      const watch = (): void => {
        if (holds()) settle(resolve);
        else if (this.hasEnded) settle(fail('the program ended'));
      };
      const limit = setTimeout(() => settle(fail('much time passed')), LIMIT_MS);
      this.watchers.add(watch);
    });
  }

  private notifyWatchers(): void {
    for (const watch of [...this.watchers]) watch();
  }
}
