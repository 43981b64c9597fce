/** Members of `vedette serve` as real processes, each at a loopback address of its own. That needs Linux. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const VEDETTE = fileURLToPath(new URL('../../bin/vedette', import.meta.url));
const HTTP_DISTANCE = 2000;
const LIMIT_MS = 120_000;

export interface ServedMember {
  readonly child: ChildProcess;
  log: string;
  readonly exit: Promise<number | string>;
}

/** A process and all that it has started. */
export function pidsFrom(pid: number): number[] {
  const threads = unlessEnded(() => readdirSync(`/proc/${pid}/task`));
  const children = threads.flatMap((thread) =>
    unlessEnded(() => readFileSync(`/proc/${pid}/task/${thread}/children`, 'latin1').split(' ')),
  );
  return [pid, ...children.filter(Boolean).map(Number).flatMap(pidsFrom)];
}

/** A process or thread can end while its files are read. */
function unlessEnded(readList: () => string[]): string[] {
  try {
    return readList();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT' && code !== 'ESRCH') throw error;
    return [];
  }
}

export class ServedMembers {
  readonly directory = mkdtempSync(join(tmpdir(), 'vedette-serve-'));
  readonly port: number;
  /** The `vedette` of the next starts and commands. */
  program: string;
  environment: Record<string, string> = { VEDETTE_PASSWORD: 'secret' };
  /** By the member's number: its process and its log. */
  readonly members = new Map<number, ServedMember>();

  /** @param program the `vedette` of another build */
  constructor(port: number, program = VEDETTE) {
    this.port = port;
    this.program = program;
  }

  hostOf(number: number): string {
    return `127.0.7.${number}`;
  }

  /** The words before the command of a member. */
  launcherOf(_number: number): string[] {
    return [];
  }

  nameOf(number: number): string {
    return `${this.hostOf(number)}:${this.port}`;
  }

  folderOf(number: number): string {
    return join(this.directory, String(number));
  }

  start(number: number, list: readonly number[], ...flags: string[]): ServedMember {
    const names = list.map((each) => this.nameOf(each)).join();
    const args = [
      'serve',
      '--members',
      names,
      '--self',
      this.nameOf(number),
      '--dir',
      this.folderOf(number),
      ...flags,
    ];
    const [program, ...words] = [...this.launcherOf(number), process.execPath, this.program, ...args];
    const child = spawn(program, words, {
      env: { ...process.env, ...this.environment },
    });
    const exit = once(child, 'close').then(([code, signal]) => (code ?? signal) as number | string);
    const member = { child, log: '', exit };
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => (member.log += String(chunk)));
    this.members.set(number, member);
    return member;
  }

  /** Resolves to the exit status. */
  stop(number: number, signal: NodeJS.Signals = 'SIGTERM'): Promise<number | string> {
    const { child, exit } = this.members.get(number)!;
    child.kill(signal);
    return exit;
  }

  /** The member's process, and all that it has started. */
  pidsOf(number: number): number[] {
    return pidsFrom(this.members.get(number)!.child.pid!);
  }

  /** The status of a path of the member's HTTP port; 0 if nothing listens. */
  async statusOf(number: number, path: string, init?: RequestInit): Promise<number> {
    const url = `http://${this.hostOf(number)}:${this.port + HTTP_DISTANCE}${path}`;
    return fetch(url, init).then(
      async (response) => (await response.arrayBuffer(), response.status),
      () => 0,
    );
  }

  async untilReady(...numbers: number[]): Promise<void> {
    const endMs = performance.now() + LIMIT_MS;
    for (const number of numbers) {
      const member = this.members.get(number)!;
      while ((await this.statusOf(number, '/ready')) !== 200) {
        if (performance.now() > endMs || member.child.exitCode !== null)
          throw new Error(
            `member ${number} is not ready (exit status ${member.child.exitCode}): ${member.log.trim().split('\n').at(-1)}\n${member.log}`,
          );
        await sleep(50);
      }
    }
  }

  /** Runs another command of `vedette`. */
  run(...args: string[]): Promise<{ status: number; output: string }> {
    const options = { env: { ...process.env, ...this.environment } };
    return new Promise((resolve) =>
      execFile(process.execPath, [this.program, ...args], options, (error, stdout, stderr) =>
        resolve({ status: (error?.code ?? 0) as number, output: stdout + stderr }),
      ),
    );
  }

  async close(): Promise<void> {
    await Promise.all([...this.members.keys()].map((number) => this.stop(number)));
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
