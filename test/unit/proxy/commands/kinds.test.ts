/** The proxy's kinds of commands, most of which the build derives from the server's command table. */
import { expect, it } from 'vitest';
import { argumentsOf } from '../../../../src/engine/commands/argument-syntax.js';
import { dataCommands } from '../../../../src/engine/commands/index.js';
import { Kind } from '../../../../src/proxy/commands/kinds.js';
import { kindOfArguments, kindOfName } from '../../../../src/proxy/commands/command-table.js';
import { withRemainingTimeout } from '../../../../src/proxy/commands/timeouts.js';

function kindOf(line: string): Kind {
  const args = line.split(' ');
  const kind = kindOfName(Buffer.from(args[0]), 0, args[0].length);
  return kind === Kind.ByArguments ? kindOfArguments(args) : kind;
}

it.each([
  ['GET', Kind.Read],
  ['HGETDEL', Kind.Write],
  ['BLMPOP', Kind.BlockingWrite],
  ['HSCAN', Kind.Scan],
  ['XINFO STREAM', Kind.Read],
  ['XGROUP CREATE', Kind.Write],
  ['MEMORY USAGE', Kind.Read],
  ['FUNCTION LOAD', Kind.Write],
  ['FUNCTION KILL', Kind.Other],
  ['PFDEBUG', Kind.Other],
  ['NOVEL', Kind.Other],
])('derives the kind of %s from its declaration', (line, kind) => expect(kindOf(line)).toBe(kind));

it.each([
  ['MIGRATE', Kind.Other],
  ['EVAL_RO', Kind.ReadOnlyEval],
  ['XREADGROUP GROUP g c STREAMS k >', Kind.Write],
])('overrides the declaration of %s', (line, kind) => expect(kindOf(line)).toBe(kind));

it('shortens the timeout of each blocking write at its declared position', () => {
  const blocking = dataCommands.filter(({ name }) => kindOf(name) === Kind.BlockingWrite);
  expect(blocking).not.toEqual([]);
  for (const spec of blocking) {
    const call = (timeout: string): string[] =>
      [spec.name].concat(argumentsOf(spec).map(({ name }) => (name === 'timeout' ? timeout : '9')));
    expect(withRemainingTimeout(call('5'), 2000)).toEqual(call('3'));
  }
});
