/** `--pipe`: the counted replies, errors and the timeout. */
import { expect, test } from 'vitest';
import { ModeWorld } from './mode-world.js';

const INPUT = '*1\r\n$4\r\nPING\r\n*1\r\n$5\r\nWRONG\r\n*1\r\n$4\r\nPING\r\n';

const answer = ([command, mark]: readonly string[]): string | null => {
  if (command === 'ECHO') return `$${mark!.length}\r\n${mark!}\r\n`;
  return command === 'PING' ? '+PONG\r\n' : '-ERR unknown command\r\n';
};

test('replies are counted, errors are printed, and the exit status is 1', async () => {
  const world = new ModeWorld(answer, { input: INPUT }).start('--pipe');
  await world.pass(20);
  expect(world.terminal.output).toBe(
    'All data transferred. Waiting for the last reply...\nLast reply received from server.\nerrors: 1, replies: 3\n',
  );
  expect(world.terminal.errors).toBe('ERR unknown command\n');
  expect(world.status).toBe(1);
});

test('the exit status is 0 without errors', async () => {
  const world = new ModeWorld(answer, { input: 'PING\r\nPING\r\n' }).start('--pipe');
  await world.pass(20);
  expect(world.terminal.output).toMatch(/errors: 0, replies: 2\n$/);
  expect(world.status).toBe(0);
});

test.each([
  [[], 30],
  [['--pipe-timeout', '5'], 5],
])('the program stops when the server does not reply in time: %j', async (options, limitSeconds) => {
  const world = new ModeWorld(() => null, { input: INPUT }).start('--pipe', ...options);
  await world.pass((limitSeconds - 1) * 1000, 100);
  expect(world.status).toBeNull();
  await world.pass(3000, 100);
  expect(world.terminal.errors).toBe(`No replies for ${limitSeconds} seconds: exiting.\n`);
  expect(world.terminal.output).toMatch(/errors: 1, replies: 0\n$/);
  expect(world.status).toBe(1);
});

test('--pipe-timeout 0 waits without a limit', async () => {
  const world = new ModeWorld(() => null, { input: INPUT }).start('--pipe', '--pipe-timeout', '0');
  await world.pass(3_600_000, 60_000);
  expect(world.status).toBeNull();
});

test('a lost connection is an error', async () => {
  const world = new ModeWorld(() => null, { input: INPUT }).start('--pipe');
  await world.pass(10);
  world.killServer();
  await world.pass(100);
  expect(world.terminal.errors).toBe('Error reading replies from server\n');
  expect(world.status).toBe(1);
});
