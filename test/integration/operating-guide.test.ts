/** Runs all blocks of docs/start.md and docs/operating.md in one shell, as written except for the ports, and compares the output that they show. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { GuideProject } from '../support/documentation.js';
import { freeMemberPort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { missingLines, shownCommands } from '../support/documented-output.js';

const END = 'end of the block';
/** These change nothing, so they are repeated until the group has got there. */
const ONLY_READS = /^(\s*(cat|grep|vedette (status|history)|vedette-cli .* PING\b).*\n)+$/;
const PATIENTLY = { timeout: 120_000, interval: 1000 };

test('a group on one machine goes through each procedure', { timeout: 1_500_000 }, async () => {
  needs('curl');
  const project = new GuideProject();
  const firstPort = await freeMemberPort(6);
  const env = project.environment({ no_proxy: '127.0.0.1' });
  const shell = spawn('sh', [], { cwd: project.directory, env, detached: true });
  const closed = once(shell, 'close');
  onTestFinished(async () => {
    // The members are in the shell's process group, and their parts end with them.
    process.kill(-shell.pid!, 'SIGKILL');
    await closed;
    await expect.poll(() => project.remove(), PATIENTLY).toBeUndefined();
  });
  let output = '';
  shell.stdout.on('data', (chunk) => (output += chunk));
  const run = async (commands: string): Promise<string> => {
    output = '';
    const local = commands.replaceAll(/\b700([1-6])\b/g, (_, number) =>
      String(firstPort + Number(number) - 1),
    );
    shell.stdin.write(`{\n${local}} 2>&1 < /dev/null; echo ${END}\n`);
    while (!output.endsWith(`${END}\n`)) await once(shell.stdout, 'data');
    return output.slice(0, -END.length - 1);
  };

  for (const { commands, output: shown } of ['docs/start.md', 'docs/operating.md'].flatMap(shownCommands)) {
    const compare = async () => {
      const real = await run(commands);
      const missing = missingLines(shown, real);
      if (missing.length > 0) throw new Error(JSON.stringify({ commands, missing, real }));
    };
    await (ONLY_READS.test(commands) ? vi.waitFor(compare, PATIENTLY) : compare());
    // The first start has nothing to warn of.
    if (commands.trim() === 'cat 7001.log') expect(await run('grep " # " *.log\n')).toBe('');
  }
  expect(await run('tail -q -n 1 7001.log 7002.log 7004.log\n')).toMatch(/^(.* Stopped\.\n){3}$/);
});
