/** The line editor of a terminal: hints, completion, history and the entered lines. */
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { TerminalLines } from '../../../../../src/base/platform/node/terminal-lines.js';

const GRAY_HINT = (text: string): string => `\x1b7\x1b[90m${text}\x1b[0m\x1b8`;

let stdin: PassThrough;
let stdout: PassThrough & { columns: number };
let lines: TerminalLines;
let shown: string;

beforeEach(() => {
  stdin = new PassThrough();
  stdout = Object.assign(new PassThrough(), { columns: 40 });
  shown = '';
  stdout.on('data', (chunk: Buffer) => (shown += chunk.toString()));
  lines = new TerminalLines(
    {
      history: ['earlier'],
      complete: (line) => ['GET', 'GETDEL'].filter((name) => name.toLowerCase().startsWith(line)),
      hint: (line) => (line.startsWith('get') ? 'key and more than has room in this row' : ''),
      isRemembered: () => true,
    },
    { stdin, stdout },
  );
});

afterEach(() => lines.close());

/** Types keys and lets all pending events run. */
async function type(keys: string): Promise<void> {
  shown = '';
  stdin.write(keys);
  await new Promise((resolve) => setTimeout(resolve, 0));
  await new Promise((resolve) => setTimeout(resolve, 0));
}

function nextLine(): Promise<string | null> {
  return new Promise((resolve) => lines.next('> ', resolve));
}

test('a hint is shown in the rest of the row and erased when the line is entered', async () => {
  const line = nextLine();
  await type('ge');
  expect(shown).not.toContain('\x1b[90m');
  await type('t');
  // The hint begins with a space that the user has not typed yet.
  expect(shown).toMatch(/t.*\x1b7/s);
  expect(shown).toContain(GRAY_HINT(' key and more than has room in this ro'.slice(0, 34)));
  await type(' ');
  expect(shown).toMatch(/^\x1b\[K/);
  expect(shown).toContain(GRAY_HINT('key and more than has room in this row'.slice(0, 33)));
  await type('\r');
  expect(shown).toMatch(/^\x1b\[K/);
  expect(shown).not.toContain('\x1b[90m');
  expect(await line).toBe('get ');
});

test('there is no hint while the cursor is within the line', async () => {
  const line = nextLine();
  await type('get');
  await type('\x1b[D');
  expect(shown).not.toContain('\x1b[90m');
  await type('\r');
  expect(await line).toBe('get');
});

test('Tab completes the line', async () => {
  const line = nextLine();
  await type('getd');
  await type('\t');
  await type(' k\r');
  expect(await line).toBe('GETDEL k');
});

test('earlier lines are available in the history', async () => {
  const line = nextLine();
  await type('\x1b[A');
  await type('\r');
  expect(await line).toBe('earlier');
});

test('input that arrives in one piece is inserted at the cursor', async () => {
  const line = nextLine();
  await type('ET\x01G\x1b[F é\x1b[D/\r');
  expect(await line).toBe('GET /\xc3\xa9');
});
