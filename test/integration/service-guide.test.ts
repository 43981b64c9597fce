/** Servers under a supervisor: what systemd is told, and the commands of docs/sentinel.md. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { codeBlocks, GuideProject, shellBlocks, textOf } from '../support/documentation.js';
import { freeMemberPort, freePort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { OUR_SERVER, RunningServer, STOCK_SERVER } from '../support/running-server.js';
import { SteadyWriter } from '../support/steady-writer.js';

const PATIENCE_MS = 20_000;

let project: GuideProject;
let children: ChildProcess[];

beforeEach(() => {
  project = new GuideProject();
  children = [];
});

afterEach(() => {
  for (const child of children) child.kill('SIGKILL');
  project.remove();
});

async function until(condition: () => boolean): Promise<void> {
  const deadline = Date.now() + PATIENCE_MS;
  while (!condition()) {
    if (Date.now() > deadline) throw new Error(`waited in vain for ${condition.toString()}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Starts a program with a `systemd-notify` that only writes down what it is to send. */
function superviseIn(
  { directory }: GuideProject,
  program: string,
  args: readonly string[],
): { readonly child: ChildProcess; readonly messages: () => string[]; readonly log: () => string } {
  const sent = join(directory, 'sent');
  const notifier = project.write('systemd-notify', `#!/bin/sh\nprintf '%s\\n' "$*" >> "${sent}"\n`);
  chmodSync(notifier, 0o755);
  const environment = project.environment({ NOTIFY_SOCKET: '@nobody' });
  const child = spawn(program, args, {
    cwd: directory,
    env: { ...environment, PATH: `${directory}:${environment['PATH']}` },
  });
  children.push(child);
  let log = '';
  child.stdout.on('data', (chunk: Buffer) => (log += chunk.toString()));
  const messages = (): string[] => {
    const lines = existsSync(sent) ? readFileSync(sent, 'utf8').trim().split('\n') : [];
    const prefix = `--pid=${child.pid} `;
    return lines.map((line) => (line.startsWith(prefix) ? line.slice(prefix.length) : `unexpected: ${line}`));
  };
  return { child, messages, log: () => log };
}

const SOCKET = ['--port', '0', '--unixsocket', 'server.sock'];

test('a server notifies systemd when it loads, is ready and stops', async () => {
  // Debian's configuration has `daemonize yes`: a supervised server stays in the foreground all the same.
  const args = [...SOCKET, '--daemonize', 'yes', '--save', '900 1'];
  const { child, messages, log } = superviseIn(project, 'vedette-server', [
    '--supervised',
    'systemd',
    ...args,
  ]);
  await until(() => messages().includes('READY=1'));
  expect(log()).toContain('Supervised by systemd.');
  child.kill('SIGTERM');
  await until(() => messages().length === 5);
  expect(messages()).toEqual([
    'STATUS=Redis is loading...',
    'STATUS=Ready to accept connections',
    'READY=1',
    'STOPPING=1',
    'STATUS=Saving the final RDB snapshot',
  ]);
  await until(() => child.exitCode === 0);
});

test('a sentinel notifies systemd, and `--supervised auto` detects systemd', async () => {
  const file = project.write('sentinel.conf', 'sentinel monitor shop 127.0.0.1 1 1\n');
  const args = [file, ...SOCKET, '--supervised', 'auto'];
  const { child, messages } = superviseIn(project, 'vedette-sentinel', args);
  await until(() => messages().includes('READY=1'));
  child.kill('SIGTERM');
  await until(() => messages().at(-1) === 'STOPPING=1');
});

test('a member notifies systemd when it is ready, and asks for the time of --stop-wait', async () => {
  const port = await freeMemberPort();
  const members = ['127.0.7.1', '127.0.7.2'].map((host) => `${host}:${port}`);
  const argsOf = (index: number): string[] => [
    'serve',
    '--members',
    members.join(),
    '--self',
    members[index],
    '--dir',
    `m${index}`,
    '-a',
    'secret',
  ];
  const { child, messages } = superviseIn(project, 'vedette', [...argsOf(0), '--stop-wait', '1h']);
  await until(() => messages().some((message) => message.startsWith(`STATUS=Waiting for ${members[1]}`)));
  expect(messages()).not.toContain('READY=1');
  children.push(spawn('vedette', argsOf(1), { cwd: project.directory, env: project.environment({}) }));
  await until(() => messages().includes('READY=1'));
  for (const each of children) each.kill('SIGTERM');
  await until(
    () => children.every(({ exitCode }) => exitCode !== null) && messages().at(-2) === 'STOPPING=1',
  );
  expect([child.exitCode, messages().at(-1)]).toEqual([0, 'EXTEND_TIMEOUT_USEC=3660000000']);
});

test('docs/sentinel.md: the health check fails unless the server answers', async () => {
  const [check] = shellBlocks('docs/sentinel.md#run-as-a-service') as [string];
  const run = promisify(execFile);
  const options = { cwd: project.directory, env: project.environment({ REDISCLI_AUTH: 'secret' }) };
  const server = await RunningServer.start(OUR_SERVER, '--requirepass', 'secret');
  const command = check.replace('6379', String(server.port));
  expect(command).not.toBe(check);
  try {
    expect((await run('sh', ['-c', command], options)).stdout).toMatch(/^\d+\n$/);
    const wrong = { ...options, env: project.environment({ REDISCLI_AUTH: 'wrong' }) };
    await expect(run('sh', ['-c', command], wrong)).rejects.toMatchObject({ code: 1 });
    process.kill(server.pid, 'SIGSTOP');
    const impatient = command.replace('-t 5', '-t 0.2');
    await expect(run('sh', ['-c', impatient], options)).rejects.toMatchObject({
      code: 1,
      stderr: 'Error: Connection timed out\n',
    });
  } finally {
    await server.stop();
  }
  await expect(run('sh', ['-c', command], options)).rejects.toMatchObject({ code: 1 });
});

describe('docs/sentinel.md: no acknowledged write is lost', () => {
  const unit = textOf('conf/vedette-server.service');
  const override = codeBlocks('docs/sentinel.md').find(({ name }) => name === 'override')!.text;
  let port: number;
  let writer: SteadyWriter;

  beforeEach(async () => {
    port = await freePort();
    // Like Debian's file, with the default save points.
    project.write('redis.conf', `bind 127.0.0.1\nport ${port}\ndaemonize yes\ndir ${project.directory}\n`);
  });

  function startWriting(): void {
    writer = new SteadyWriter(
      new Redis({ host: '127.0.0.1', port, retryStrategy: () => 20, maxRetriesPerRequest: null }),
    );
    onTestFinished(() => writer.close());
  }

  function execStartOf(text: string): string[] {
    const line = /^ *ExecStart=\/usr\/bin\/(.+)$/m.exec(text)![1]!;
    return line.replace(/\/etc\/\w+\//, '').split(' ');
  }

  /** Runs each command until the writer has used it, and stops it as a supervisor does. The last one stays. */
  async function runInTurn(...commands: readonly (readonly string[])[]): Promise<void> {
    startWriting();
    for (const [index, [program, ...args]] of commands.entries()) {
      const { child } = superviseIn(project, program!, args);
      await writer.progress();
      if (index === commands.length - 1) break;
      child.kill('SIGTERM');
      await until(() => child.exitCode === 0);
    }
    expect(await writer.lostWrites()).toEqual([]);
  }

  test('when the unit restarts', () => runInTurn(execStartOf(unit), execStartOf(unit)));

  test("when Debian's unit changes from Redis to Vedette, and back", () => {
    needs('redis');
    const stock = [STOCK_SERVER, 'redis.conf', '--daemonize', 'no'];
    return runInTurn(stock, execStartOf(override), stock);
  });

  test('when the container restarts, and its health check passes', async () => {
    const words = ['vedette-server', '--dir', '.', '--appendonly', 'yes'];
    const command = [...words, '--bind', '127.0.0.1', '--port', String(port)];
    await runInTurn(command, command);
    const check = shellBlocks('docs/sentinel.md#run-as-a-service')[0].replace('6379', String(port));
    expect((await promisify(execFile)('sh', ['-c', check], { env: project.environment() })).stdout).toMatch(
      /^\d+\n$/,
    );
  });
});
