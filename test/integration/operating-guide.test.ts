/**
 * Runs the blocks of docs/start.md and docs/operating.md in one shell, as written except for the ports, and compares the output that they
 * show. The named blocks are about shards, and other tests run them.
 */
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
/** The lines that a log must have after the block that contains `after`. */
const LOGS = [
  {
    after: 'do ready $port; done',
    file: '7001.log',
    lines: [
      '* This member is 127.0.0.1:7001. 1 of the 3 data members may fail, and no acknowledged write is lost.',
      '* Listening on 127.0.0.1: 7001 for clients, 9001 for the dashboard, 10001 for members, 17001 for replication, 27001 for Sentinel clients.',
      '* Formed the group 9a42588f6fb22e8900d8094c17a9770e361cb633.',
      '* The master of the group is 127.0.0.1:7001.',
      '* This member is ready.',
    ],
  },
  {
    after: 'kill -9 $(cat 7001.pid)',
    file: '7003.log',
    lines: [
      '* Commands at this member have waited 260 ms for a master.',
      '* The master of the group is 127.0.0.1:7002, replacing 127.0.0.1:7001.',
      '# 127.0.0.1:7001 is missing: Connection refused. Start it again, or check its machine and the network.',
    ],
  },
  {
    after: 'for port in 7005 7006; do start',
    file: '7004.log',
    lines: [
      '* This member is 127.0.0.1:7004. 2 of the 5 data members may fail, and no acknowledged write is lost.',
      '* Writes need 2 replicas.',
    ],
  },
];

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

  const expectOutput = async (commands: string, shown: string): Promise<void> => {
    const compare = async () => {
      const real = await run(commands);
      const missing = missingLines(shown, real);
      if (missing.length > 0) throw new Error(JSON.stringify({ commands, missing, real }));
    };
    await (ONLY_READS.test(commands) ? vi.waitFor(compare, PATIENTLY) : compare());
  };

  const blocks = ['docs/start.md', 'docs/operating.md']
    .flatMap(shownCommands)
    .filter(({ name }) => name === null);
  const unchecked = [...LOGS];
  for (const { commands, output: shown } of blocks) {
    await expectOutput(commands, shown);
    if (unchecked.length === 0 || !commands.includes(unchecked[0].after)) continue;
    const { file, lines } = unchecked.shift()!;
    await expectOutput(`cat ${file}\n`, lines.join('\n'));
    // The first start has nothing to warn of.
    if (file === '7001.log') expect(await run('grep " # " *.log\n')).toBe('');
  }
  expect(unchecked).toEqual([]);
  expect(await run('tail -q -n 1 7001.log 7002.log 7004.log\n')).toMatch(/^(.* Stopped\.\n){3}$/);
});
