/** `vedette-cli -t` with servers that stop talking. */
import { createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../src/apps/vedette-cli/program.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import type { Timer, Timers } from '../../src/base/platform/platform.js';
import { freePort } from '../support/ports.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';

const platform = createNodePlatform();

const LIMIT_SECONDS = 1000;

/** Timers with which a test decides when the limit of `-t` has passed. */
class LimitTimers implements Timers {
  private readonly running = new Set<() => void>();
  readonly every = platform.timers.every.bind(platform.timers);
  readonly endOfTurn = platform.timers.endOfTurn.bind(platform.timers);

  after(delayMs: number, callback: () => void): Timer {
    if (delayMs !== LIMIT_SECONDS * 1000) return platform.timers.after(delayMs, callback);
    const entry = (): void => callback();
    this.running.add(entry);
    return { cancel: () => void this.running.delete(entry) };
  }

  passLimit(): void {
    for (const entry of [...this.running]) if (this.running.delete(entry)) entry();
  }
}

type Answer = (socket: Socket, terminal: ScriptedTerminal, timers: LimitTimers) => unknown;

/** Runs vedette-cli against a server that calls `answer` at the first bytes of a connection. */
async function run(line: string, answer: Answer = (_socket, _terminal, timers) => timers.passLimit()) {
  const terminal = new ScriptedTerminal(false);
  const timers = new LimitTimers();
  const port = await freePort();
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => undefined).once('data', () => void answer(socket, terminal, timers));
  });
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const args = line.replace('ADDRESS', `127.0.0.1:${port}`).split(' ');
  const status = await runCli({ ...platform, timers }, terminal, ['-p', String(port), ...args]);
  return { status, said: terminal.output + terminal.errors, connections: sockets.length };
}

test.each([
  ['PING', /^Error: Connection timed out\n$/],
  ['SHUTDOWN', /^Error: Connection timed out\n$/],
  ['SUBSCRIBE news', /^Error: Connection timed out\n$/],
  ['-n 1 PING', /^Error: Connection timed out\n$/],
  ['--tls --insecure PING', /^Could not connect to Redis at 127.0.0.1:\d+: Connection timed out\n$/],
  ['--scan', /Connection timed out/],
  ['--stat', /Connection timed out/],
  ['--latency', /Connection timed out/],
  ['--pipe', /Connection timed out/],
  ['--rdb -', /timed out|I\/O Error/],
  ['--cluster info ADDRESS', /127.0.0.1:\d+/],
])('-t ends %s when the server is silent', async (line, message) => {
  const { status, said, connections } = await run(`-t ${LIMIT_SECONDS} ${line}`);
  expect(said).toMatch(message);
  expect(status).toBe(1);
  expect(connections).toBe(1);
});

test('-t ends the wait for the rest of a reply', async () => {
  const { status, said } = await run(`-t ${LIMIT_SECONDS} GET key`, (socket, _terminal, timers) =>
    socket.write('$5\r\nhe', () => timers.passLimit()),
  );
  expect([status, said]).toEqual([1, 'Error: Connection timed out\n']);
});

test.each([
  [
    'SUBSCRIBE news',
    '*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n',
    '*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$4\r\nlate\r\n',
  ],
  ['MONITOR', '+OK\r\n', '+late\r\n'],
])('-t does not limit the pauses between the messages of %s', async (line, reply, message) => {
  const { said } = await run(`-t ${LIMIT_SECONDS} ${line}`, async (socket, terminal, timers) => {
    socket.write(reply);
    await terminal.shows(/OK|news/);
    timers.passLimit();
    socket.end(message);
  });
  expect(said).toMatch(/late\nError: Server closed the connection\n$/);
});

test.each(['-1', 'soon', '1x'])('-t %s is refused', async (value) => {
  expect(await run(`-t ${value} PING`)).toMatchObject({
    status: 1,
    said: 'Invalid connection timeout for -t.\n',
  });
});
