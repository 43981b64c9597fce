/** Batches of simulator runs: a resumed batch continues the interrupted one and reports all its runs. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { runSimulator } from '../simulator/program.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

const SHORT_RUNS = ['--kind', 'replication', '--durable', 'promised', '--operator', 'none'];
const directory = mkdtempSync(join(tmpdir(), 'vedette-simulator-batch-'));

afterAll(() => rmSync(directory, { recursive: true }));

async function summaryOf(seeds: number, ...more: string[]): Promise<string> {
  const terminal = new ScriptedTerminal(false);
  const words = [...SHORT_RUNS, '--seeds', String(seeds), ...more];
  expect(await runSimulator(createNodePlatform(), terminal, words)).toBe(0);
  return terminal.output.replace(/ in \d+ s \(\d+ times real time\)/, '');
}

it('a resumed batch also reports the earlier runs', async () => {
  const progress = join(directory, 'progress.json');
  expect(await summaryOf(1, '--resume', progress)).toContain('replication: 1 runs, 0 failed');
  const resumed = await summaryOf(3, '--resume', progress);
  expect(resumed).toContain('replication: 3 runs, 0 failed');
  expect(resumed).toBe(await summaryOf(3));
});

it('a batch with a time limit runs seeds until the time is over', async () => {
  const platform = createNodePlatform();
  let nowMs = 0;
  // The batch reads the clock at its start and after each run.
  const clock = Object.create(platform.clock, { monotonicMs: { value: () => (nowMs += 30_000) } });
  const terminal = new ScriptedTerminal(false);
  const words = [...SHORT_RUNS, '--minutes', '1'];
  expect(await runSimulator({ ...platform, clock }, terminal, words)).toBe(0);
  expect(terminal.output).toContain('replication: 2 runs, 0 failed');
});

it('a batch prints the command that replays a failure', async () => {
  const terminal = new ScriptedTerminal(false);
  const words = ['--kind', 'replication', '--durable', 'plain', '--no-shrink'];
  expect(await runSimulator(createNodePlatform(), terminal, [...words, '--seeds', '3'])).toBe(1);
  const flags = /^Replay: npm run simulate -- (.*)$/m.exec(terminal.output)![1]!.split(' ');
  const replay = new ScriptedTerminal(false);
  expect(await runSimulator(createNodePlatform(), replay, [...flags, '--no-shrink'])).toBe(1);
  expect(terminal.output).toContain(replay.output);
});

it.each([
  [['--minutes', '0'], /'0' is invalid\. It must be a number above 0/],
  [['--seeds', 'abc'], /'abc' is invalid\. It must be a number/],
  [['--from', '-1'], /'-1' is invalid\. It must be a number/],
  [['--seed', '5'], /--seed needs --kind/],
  [['--resume', join(directory, 'missing', 'progress.json')], /--resume cannot use .*no such file/],
  [['--resume', import.meta.filename], /--resume cannot use .*batch\.test\.ts/],
])('%j is refused before the first run', async (words, text) => {
  const terminal = new ScriptedTerminal(false);
  expect(await runSimulator(createNodePlatform(), terminal, words)).toBe(1);
  expect(terminal.errors).toMatch(text);
  expect(terminal.output).toBe('');
});
