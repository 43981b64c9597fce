/** Sequences of random commands that an oracle and this server can both be sent. */
import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import type { Oracle } from '../../support/oracles.js';
import { changesState } from '../differences.js';
import type { RandomCommand } from './arguments.js';

const knownTo = new WeakMap<RandomCommand, readonly Oracle[]>();

/** Marks commands, or forms of a command, that only some oracles know. The other oracles are not sent them. */
export function only(
  oracles: readonly Oracle[],
  ...commands: Arbitrary<RandomCommand>[]
): Arbitrary<RandomCommand> {
  return fc.oneof(...commands).map((command) => {
    knownTo.set(command, oracles);
    return command;
  });
}

export function sequencesFor(oracle: Oracle, command: Arbitrary<RandomCommand>): Arbitrary<RandomCommand[]> {
  return fc.array(command, { minLength: 1, maxLength: 120, size: 'max' }).map((drawn) => {
    let isInTransaction = false;
    return drawn.filter((each) => {
      if (knownTo.get(each)?.includes(oracle) === false) return false;
      if (changesState(oracle, each.join(' ') + (isInTransaction ? ' (in a transaction)' : ''))) return false;
      if (/^(multi|exec|discard)$/i.test(each[0])) isInTransaction = each[0].toLowerCase() === 'multi';
      return true;
    });
  });
}
