/** `vedette compare --exec` with further topologies, faults and programs. */
import { expect, test } from 'vitest';
import { needs } from '../support/programs.js';
import { compareProgram, OWN_PROGRAM } from './compare-program.js';

needs('posix', 'loopback-addresses');

const LONG = { timeout: 300_000 };
const CLI = `${import.meta.dirname}/../../bin/vedette-cli`;

test.each([
  ['--topology sentinel --fault restart --down-after 3s --hold 1s', true],
  ['--topology sentinel --fault kill --engine redis', false],
  ['--topology proxy --fault pause', false],
  ['--topology cluster-proxy --fault partition-master', false],
])('with %s it counts the same lost writes as the program', LONG, async (flags, mustLose) => {
  if (flags.includes('redis')) needs('redis');
  const words = flags.split(' ');
  const { status, errors, trial, own } = await compareProgram([
    ...words,
    '--max-pause',
    '60s',
    '--exec',
    OWN_PROGRAM,
  ]);
  expect(status, errors).toBe(0);
  const { writes, program } = trial();
  expect([writes.lost, program?.uncheckedWrites]).toEqual([own().lost, 0]);
  if (mustLose) expect(writes.lost).toBeGreaterThan(0);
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
  expect(errors).toContain('the program exited with status 9');
  expect(output).toMatch(/last output of the program[^]*the end/);
});

test.each([
  ['echo no addresses; exit 3', /no successful write[^]*exit status: 3[^]*no addresses/],
  [`${CLI} -u $REDIS_URL INCR key`, /ended before the fault/],
])('the command `%s` gives no result', LONG, async (command, message) => {
  const { status, errors } = await compareProgram(['--topology', 'sentinel', '--exec', command]);
  expect([status, errors]).toEqual([1, expect.stringMatching(message)]);
});
