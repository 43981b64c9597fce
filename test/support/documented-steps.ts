/** Runs the shell blocks of the guide that replace or restart all processes of a group. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { formatAddress } from '../../src/client/address.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { codeBlocks, GuideProject } from './documentation.js';

export const STEP_LIMIT_MS = 60_000;

export class StepRunner {
  private readonly project = new GuideProject();
  private readonly blocks;

  constructor(section: string) {
    this.blocks = codeBlocks(section);
  }

  /** Runs a block, and then further commands. Resolves to the output. */
  async run(name: string, variables: Readonly<Record<string, string>>, further = ''): Promise<string> {
    const options = { env: this.project.environment(variables), timeout: STEP_LIMIT_MS };
    return (await promisify(execFile)('sh', ['-ec', this.textOf(name) + further], options)).stdout;
  }

  /**
   * Runs the guide's loop over these processes, the first of which is its seed. Resolves to what the loop has waited for.
   * @param restart stands for the shell function, and gets the process that the loop names
   */
  async loop(
    processes: readonly Member[],
    restart: (member: Member) => Promise<unknown>,
    variables: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const addresses = processes.map(({ address }) => formatAddress(address));
    const script = `restart() { echo "restart $1"; read -r _; }\n${this.textOf('loop')}`;
    const shell = spawn('sh', ['-c', script], {
      cwd: this.project.directory,
      env: this.project.environment({ SEED: addresses[0], PROCESSES: addresses.join(' '), ...variables }),
    });
    onTestFinished(() => void shell.kill('SIGKILL'));
    const closed = once(shell, 'close');
    let output = '';
    shell.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
    const limit = setTimeout(() => shell.kill('SIGKILL'), 2 * STEP_LIMIT_MS);
    for await (const line of createInterface(shell.stdout)) {
      output += `${line}\n`;
      if (!line.startsWith('restart ')) continue;
      await restart(processes[addresses.indexOf(line.split(' ')[1])]);
      limit.refresh();
      shell.stdin.write('\n');
    }
    clearTimeout(limit);
    expect(await closed, output).toEqual([0, null]);
    return output;
  }

  close(): void {
    this.project.remove();
  }

  private textOf(name: string): string {
    return this.blocks.find((block) => block.name === name)!.text;
  }
}

/** Stops a process gracefully, as `systemctl stop` does. */
export async function terminate(member: Member): Promise<void> {
  const ended = new Promise((resolve) => member.once('exit', resolve));
  process.kill(member.pid!, 'SIGTERM');
  expect(await ended).toEqual({ code: 0, signal: null });
}

/** The servers in the order of the guide. */
export async function mastersLast(servers: readonly Member[]): Promise<Member[]> {
  const roles = await Promise.all(servers.map((server) => server.info('role', 'replication')));
  return ['slave', 'master'].flatMap((role) => servers.filter((_, index) => roles[index] === role));
}
