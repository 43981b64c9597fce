/** README.md: its first commands, and the manual's table of commands. */
import { spawn } from 'node:child_process';
import { Redis } from 'ioredis';
import { afterAll, expect, test } from 'vitest';
import { NpmStart } from '../support/npm-start.ts';
import { groupsOf, withCommandTable } from '../../scripts/reference/command-table.ts';
import { GuideProject, shellBlocks, textOf } from '../support/documentation.js';
import { FAILOVER_PROGRAM } from '../support/failover-program.js';
import { freeFirstPort } from '../support/ports.js';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';

const PAGE = 'README.md';
const LIMIT_MS = 120_000;
const project = new GuideProject();

afterAll(() => project.remove());

/** Runs a program to its end. Resolves to its output. */
function run(name: string, program: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [project.write(`${name}.js`, program)], {
      cwd: project.directory,
      env: project.environment(),
    });
    let output = '';
    let errors = '';
    child.stdout.on('data', (chunk) => (output += String(chunk)));
    child.stderr.on('data', (chunk) => (errors += String(chunk)));
    child.on('close', (status) => (status === 0 ? resolve(output) : reject(new Error(output + errors))));
  });
}

test(
  '`npm start` names what it has switched on, and serves at its proxy',
  { timeout: LIMIT_MS },
  async () => {
    const [commands] = shellBlocks(PAGE) as [string];
    expect(commands).toMatch(/^npm ci && npm start .*\nnpm ci && npm test /);
    const port = await freeFirstPort(3, 20_000);
    const started = new NpmStart(['--port', String(port)], project.environment());
    try {
      const [, proxyPort] = await started.prints(/^\s*proxy\s+127\.0\.0\.1:(\d+)\s/m);
      await started.prints(/^\s*demo\s+runs with --proxy, --durable, --fast [^]*--guards/m);
      const redis = new Redis(Number(proxyPort), '127.0.0.1');
      try {
        expect(await redis.set('greeting', 'hello')).toBe('OK');
      } finally {
        redis.disconnect();
      }
    } finally {
      await started.stop();
    }
  },
);

test('a program that uses the library writes again after the failover', { timeout: LIMIT_MS }, async () => {
  expect(await run('test', FAILOVER_PROGRAM)).toBe('hello again\n');
});

test('the table of commands agrees with COMMAND DOCS (`npm run docs` writes it)', async () => {
  const server = await RunningServer.start(OUR_SERVER);
  const client = await server.connect();
  const [reply] = await client.bytesOf([['command', 'docs']]);
  client.close();
  await server.stop();
  const commands = groupsOf(reply.latin1Slice());
  expect(commands.get('zadd')).toBe('sorted-set');
  const page = textOf('docs/reference/compatibility.md');
  expect(withCommandTable(page, commands)).toBe(page);
});
