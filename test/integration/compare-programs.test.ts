/** `vedette compare --exec` with further topologies, faults and programs. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { needs } from '../support/programs.js';
import { CLI, compareProgram, OWN_PROGRAM } from './compare-program.js';

needs('posix', 'loopback-addresses');

const LONG = { timeout: 300_000 };

/** Without a proxy the program repeats a write that is in flight at the fault. */
const DIRECT = '--max-repeated 1';

test.each([
  [`--topology sentinel --fault restart --down-after 3s --hold 1s ${DIRECT}`, true],
  [`--topology sentinel --fault kill --engine redis ${DIRECT}`, false],
  ['--topology proxy --fault pause', false],
  ['--topology cluster-proxy --fault partition-master', false],
  ['--topology serve --fault partition-master', false],
])('with %s it counts the same lost writes as the program', LONG, async (flags, mustLose) => {
  if (flags.includes('redis')) needs('redis');
  const words = flags.split(' ');
  const { status, errors, trial, own } = await compareProgram([
    ...words,
    '--max-pause',
    '60s',
    '--max-lost',
    '100000',
    '--exec',
    OWN_PROGRAM,
  ]);
  expect(status, errors).toBe(0);
  const { writes, program } = trial();
  expect([writes.lost, program?.uncheckedWrites]).toEqual([own().lost, 0]);
  if (mustLose) expect(writes.lost).toBeGreaterThan(0);
});

test('a restart that comes after the failover is repeated, and then gives no result', LONG, async () => {
  needs('redis');
  const directory = mkdtempSync(join(tmpdir(), 'vedette-slow-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // A server that has a log has run before.
  const slowRestart = '#!/bin/sh\n[ -f member.log ] && sleep 5\nexec redis-server "$@"\n';
  writeFileSync(join(directory, 'redis-server'), slowRestart, { mode: 0o755 });
  const { status, errors, cells } = await compareProgram([
    ...['--engine', 'stock', '--stock-bin', directory, '--topology', 'cluster'],
    ...['--fault', 'restart', '--max-lost', '1000'],
  ]);
  expect([status, errors]).toEqual([1, expect.stringContaining('as after a kill')]);
  expect(cells()).toMatchObject([{ status: 'unmeasured', trials: 0 }]);
});

test('a program that dies of the failover fails the comparison, and its output is shown', LONG, async () => {
  const command = `${CLI} -u $REDIS_URL -r -1 -i 0.02 INCR key > /dev/null; echo the end; exit 9`;
  const { status, output, errors, trial } = await compareProgram([
    '--topology',
    'sentinel',
    '--exec',
    command,
  ]);
  expect([status, trial().windowMs, trial().program?.exitStatus]).toEqual([2, null, 9]);
  expect(errors).toContain('fails the fault kill under Sentinel');
  expect(output).toMatch(/exited with status 9[^]*last output[^]*the end/);
});

test.each([
  ['echo no addresses; exit 3', /no successful write[^]*never connected[^]*exit status: 3[^]*no addresses/],
  [`${CLI} -u $REDIS_URL INCR key`, /ended before the fault/],
])('the command `%s` gives no result', LONG, async (command, message) => {
  const { status, errors } = await compareProgram(['--topology', 'sentinel', '--exec', command]);
  expect([status, errors]).toEqual([1, expect.stringMatching(message)]);
});

test(
  'a topology that the program does not support is tried once, and the others are reported',
  LONG,
  async () => {
    const { status, errors, cells } = await compareProgram([
      ...['--topology', 'cluster,guarded-sentinel', '--fault', 'kill,manual', '--max-pause', '60s'],
      ...DIRECT.split(' '),
      ...[
        '--exec',
        `test $VEDETTE_TOPOLOGY = sentinel && ${OWN_PROGRAM}`,
        '--check',
        'test $VEDETTE_FAULT = kill',
      ],
    ]);
    expect(status).toBe(1);
    expect(errors.match(/trial 1: Cluster/g)).toHaveLength(1);
    expect(cells().map(({ status, findings }) => findings[0]?.cause ?? status)).toEqual([
      'unmeasured',
      'pass',
      'unmeasured',
      'check',
    ]);
  },
);

test(
  'a power failure drops the writes that were not synced, or is refused with the reason',
  LONG,
  async () => {
    const { status, errors, trial, own } = await compareProgram(
      ['--topology', 'sentinel', '--fault', 'power', '--config', 'redis.conf', '--exec', OWN_PROGRAM],
      { 'redis.conf': 'appendonly yes\nappendfsync no' },
    );
    if (status === 1) return expect(errors).toMatch(/does not apply.*only on a loop device/);
    expect(own().lost).toBeGreaterThan(0);
    expect(trial().evidence!.lost).toEqual({ power: own().lost });
  },
);
