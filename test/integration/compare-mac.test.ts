/** `vedette compare` on an imitation of macOS: the system calls itself Darwin, has no /proc, and has 127.0.0.1 as its only address. */
import { expect, test } from 'vitest';
import { needs } from '../support/programs.js';
import { compareProgram, OWN_PROGRAM } from './compare-program.js';

needs('namespaces');

const LONG = { timeout: 300_000 };
const NAMESPACES = ['unshare', '--map-root-user', '--net', '--mount'];
const IMITATION = `
set -e
ip link set lo up
ip addr flush dev lo
ip addr add 127.0.0.1/32 dev lo
mount -t tmpfs none /proc
NODE_OPTIONS="--require $PWD/darwin.cjs" exec "$@"`;
/** On Linux, Node itself reads its memory from /proc. */
const DARWIN = `
require('node:os').type = () => 'Darwin';
require('node:module').syncBuiltinESMExports();
process.memoryUsage = Object.assign(() => ({ rss: 1e8, heapTotal: 1e7, heapUsed: 1e7, external: 0, arrayBuffers: 0 }), { rss: () => 1e8 });
`;

const compareOnMac = (...flags: string[]) =>
  compareProgram(flags, { 'darwin.cjs': DARWIN }, [...NAMESPACES, 'sh', '-c', IMITATION, 'sh']);

test('a run without options measures what it can, and names what needs Linux', LONG, async () => {
  const { status, output, errors, cells } = await compareOnMac('--down-after', '3s');
  expect(status, output + errors).toBe(0);
  expect(
    cells()
      .map((cell) => `${cell.fault} ${cell.status}`)
      .sort(),
  ).toEqual(
    ['kill measured', 'partition-master skipped', 'restart measured'].flatMap((each) => [each, each, each]),
  );
  expect(output.replace(/\s+/g, ' ')).toMatch(
    /partition-master: Skipped: .* needs Linux.*leaves out partition-master/,
  );
});

test.each(['guarded-sentinel', 'guarded-cluster', 'serve'])(
  'a program is followed under %s',
  LONG,
  async (topology) => {
    const { status, output, errors, cells } = await compareOnMac(
      ...[
        '--topology',
        topology,
        '--fault',
        'kill,manual,split-brain',
        '--max-pause',
        '60s',
        '--max-lost',
        '5',
      ],
      ...['--max-repeated', '5', '--exec', OWN_PROGRAM],
    );
    expect([status, cells().map((cell) => cell.status)], output + errors).toEqual([
      0,
      ['pass', 'pass', 'skipped'],
    ]);
  },
);

test('the writes that a program loses are counted', LONG, async () => {
  const flags = ['--topology', 'sentinel', '--fault', 'restart', '--down-after', '5s', '--exec', OWN_PROGRAM];
  const { status, trial, own } = await compareOnMac(...flags);
  expect([status, trial().writes.lost]).toEqual([2, own().lost]);
});
