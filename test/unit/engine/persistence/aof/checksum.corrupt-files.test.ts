/** A single server with `aof-checksum`, and vedette-check-aof on its files. The time is virtual. */
import { expect, test } from 'vitest';
import { SimulatedWorld } from '../../../../simulator/world/simulated-world.js';
import { CheckFailed, AofCheck, type CheckOptions } from '../../../../../src/operations/check/check-aof.js';

const FILES = '/a/appendonlydir/appendonly.aof';
const INCREMENT = `${FILES}.1.incr.aof`;

class Single extends SimulatedWorld {
  readonly disk = this.virtualWorld.host('a').disk;
  private readonly tool = this.virtualWorld.createProcess('a/tool', { host: 'a', directory: '/a' });
  private problem: string | null = null;

  constructor(...directives: string[]) {
    super({ seed: 1 });
    this.onStartFailure = (_member, problem) => (this.problem = problem);
    this.add({
      name: 'a',
      kind: 'server',
      port: 6379,
      lines: ['protected-mode no', 'appendonly yes', 'aof-checksum yes', ...directives],
    });
    this.advance(200);
    this.call('a', 'SET', 'first', 1);
    this.call('a', 'SET', 'account', 'balance=1000');
    this.advance(2100);
  }

  edit(path: string, change: (text: string) => string): void {
    this.kill('a');
    this.disk.put(path, change(this.disk.text(path)!));
  }

  /** Both values, or the reason why the server does not start. */
  restarted(): string {
    this.problem = null;
    this.kill('a');
    this.restart('a');
    this.advance(200);
    return this.problem ?? JSON.stringify(this.call('a', 'MGET', 'first', 'account'));
  }

  /** Whether the checker accepts the log. */
  async check(options: Partial<CheckOptions> = {}): Promise<boolean> {
    const console = { print: () => undefined, confirm: () => Promise.resolve(true) };
    const ending = new AofCheck(this.tool, { fix: false, toTimestamp: null, ...options }, console)
      .check(`${FILES}.manifest`)
      .then(
        () => true,
        (error: Error) => (error instanceof CheckFailed ? false : Promise.reject(error)),
      );
    while ((await Promise.race([ending, Promise.resolve(null)])) === null) this.advance(1);
    return ending;
  }
}

const INTACT = '["1","balance=1000"]';
const flip = (text: string): string => text.replace('=1000', '=9000');

test('no flipped bit changes what clients read', () => {
  const single = new Single();
  const text = single.disk.text(INCREMENT)!;
  for (let at = text.lastIndexOf('#', text.indexOf('account')); at < text.length; at++) {
    single.edit(
      INCREMENT,
      () =>
        text.slice(0, at) + String.fromCharCode(text.charCodeAt(at) ^ (1 << (at % 4))) + text.slice(at + 1),
    );
    const result = single.restarted();
    if (result !== INTACT) expect(result, `byte ${at}`).toContain('append only file');
  }
});

test.each([
  ['a changed value', flip, 'Checksum mismatch', { fix: true }, '["1",null]'],
  ['a changed value', flip, 'Checksum mismatch', { acceptsEdits: true }, '["1","balance=9000"]'],
  [
    'a log of zeros',
    (text: string) => '\0'.repeat(text.length),
    'lost synced writes',
    { fix: true },
    '[null,null]',
  ],
  ['an emptied log', () => '', 'lost synced writes', { fix: true }, '[null,null]'],
  [
    'a shortened value',
    (text: string) => text.replace('12\r\nbalance=', '4\r\n'),
    'lost synced writes',
    { acceptsEdits: true },
    '["1","1000"]',
  ],
])('%s is refused until the operator decides (%#)', async (_what, change, problem, decision, values) => {
  const single = new Single();
  expect(await single.check()).toBe(true);
  single.edit(INCREMENT, change);
  expect(single.restarted()).toContain(problem);
  expect([await single.check(), await single.check(decision), await single.check()]).toEqual([
    false,
    true,
    true,
  ]);
  expect(single.restarted()).toBe(values);
  single.call('a', 'SET', 'later', 1);
  expect(single.restarted()).toBe(values);
});

test.each([
  ['yes', 'rdb'],
  ['no', 'aof'],
])('a base has a checksum with aof-use-rdb-preamble %s', async (preamble, ending) => {
  const single = new Single(`aof-use-rdb-preamble ${preamble}`);
  single.call('a', 'BGREWRITEAOF');
  single.advance(500);
  expect(single.restarted()).toBe(INTACT);
  single.edit(`${FILES}.2.base.${ending}`, flip);
  expect([single.restarted(), await single.check()]).toEqual([expect.stringMatching(/checksum|CRC/i), false]);
});

test('an emptied increment before a later one is a gap, which --fix does not accept', async () => {
  const single = new Single('rdb-key-save-delay 60000000');
  single.call('a', 'BGREWRITEAOF');
  single.advance(500);
  single.call('a', 'SET', 'later', 1);
  single.advance(2100);
  single.edit(INCREMENT, () => '');
  expect([single.restarted(), await single.check({ fix: true })]).toEqual([
    expect.stringContaining('lost synced'),
    false,
  ]);
});

test('a log loads after --truncate-to-timestamp, after a torn write, and with a torn watermark', async () => {
  const single = new Single('aof-timestamp-enabled yes');
  const [seconds] = single.call('a', 'TIME') as string[];
  single.call('a', 'DEL', 'account');
  single.advance(2100);
  single.kill('a');
  expect(await single.check({ toTimestamp: Number(seconds) - 1 })).toBe(true);
  expect(single.restarted()).toBe(INTACT);
  single.edit(INCREMENT, (text) => `${text}*2\r\n$3\r\nDE`);
  single.edit(`${FILES}.watermark`, (text) => text.replace('"syncedBytes":', '"syncedBytes":9'));
  expect(single.restarted()).toBe(INTACT);
});

test.each([
  ['manifest', (text: string) => text.replace(/^.*type b.*\n/m, '')],
  ['2.base.aof', (text: string) => text.slice(0, text.lastIndexOf('*3'))],
])('a base that is missing or cut at a command is refused: %s', (ending, change) => {
  const single = new Single('aof-use-rdb-preamble no');
  single.call('a', 'BGREWRITEAOF');
  single.advance(2100);
  single.edit(`${FILES}.${ending}`, change);
  expect(single.restarted()).toContain('lost synced writes');
});

test('a copy of a running server loads when its files replace those of the same directory', async () => {
  const single = new Single();
  const copied = single.disk.text(INCREMENT)!;
  single.call('a', 'DEL', 'account');
  single.advance(2100);
  single.edit(INCREMENT, () => copied);
  expect(single.restarted()).toContain('lost synced writes');
  const watermark = single.disk.text(`${FILES}.watermark`)!;
  single.disk.unlink(`${FILES}.watermark`);
  single.disk.put(`${FILES}.watermark`, watermark);
  expect([await single.check(), single.restarted()]).toEqual([true, INTACT]);
});
