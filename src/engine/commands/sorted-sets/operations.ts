/** The commands for the union, intersection and difference of sorted sets and sets. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keysCountedAt, type CommandHandler } from '../../server/dispatch/command.js';
import { doubleAt, integerAt } from '../arguments.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { ELEMENT_OVERHEAD_BYTES, mayAllocate } from '../memory-check.js';
import { isCheaperAsEffect, storeResult } from '../store-result.js';
import {
  AGGREGATES,
  countCommon,
  countMembers,
  intersect,
  operandAt,
  subtract,
  unite,
  type Combination,
  type Operation,
} from './union-inter-diff.js';
import { collect, layoutFor, writeRange } from './result-output.js';
import { collected } from './scored-list.js';

const GROUP = {
  group: 'sorted-set',
  complexity: 'O(N+M*log(M)) in the members of all sets and of the result',
};
const reads = commandsWith({
  ...GROUP,
  flags: ['readonly', 'movablekeys'],
  keys: [keysCountedAt(1, 'RO', 'access')],
});
const stores = commandsWith({
  ...GROUP,
  flags: ['write', 'denyoom', 'movablekeys'],
  keys: [keyAt(1, 'OW', 'update'), keysCountedAt(2, 'RO', 'access')],
});
const KEYS = 'numkeys:integer key@0...';
const STORED = 'destination@0 numkeys:integer key@1...';
const WEIGHTS = '[WEIGHTS=weight:integer...] [AGGREGATE=aggregate<SUM|MIN|MAX|COUNT>]';

export const operationCommands = [
  reads(`zunion ${KEYS} ${WEIGHTS} [WITHSCORES]`, -3, '6.2.0', 'Unites sorted sets.', replying(unite)),
  reads(
    `zinter ${KEYS} ${WEIGHTS} [WITHSCORES]`,
    -3,
    '6.2.0',
    'Intersects sorted sets.',
    replying(intersect),
  ),
  reads(`zdiff ${KEYS} [WITHSCORES]`, -3, '6.2.0', 'Subtracts sorted sets from one.', replying(subtract)),
  reads(`zintercard ${KEYS} [LIMIT=limit:integer]`, -3, '7.0.0', 'Counts common members.', zintercard),
  stores(`zunionstore ${STORED} ${WEIGHTS}`, -4, '2.0.0', 'Stores a union.', storing(unite, 'zunionstore')),
  stores(
    `zinterstore ${STORED} ${WEIGHTS}`,
    -4,
    '2.0.0',
    'Stores an intersection.',
    storing(intersect, 'zinterstore'),
  ),
  stores(`zdiffstore ${STORED}`, -4, '6.2.0', 'Stores a difference.', storing(subtract, 'zdiffstore')),
];

type Use = 'reply' | 'store' | 'count';

function replying(operation: Operation): CommandHandler {
  return (client, request) => {
    const combination = readCombination(client, request, 'reply', operation !== subtract);
    if (combination === null) return;
    if (!operation(combination, collected.clear())) return void collected.clear();
    const { reply } = client;
    writeRange(reply, collected.sort(), 0, collected.size, false, layoutFor(reply, combination.withScores));
    collected.clear();
  };
}

function storing(operation: Operation, name: string): CommandHandler {
  const event = keyEvent('SortedSet', name);
  return (client, request) => {
    const combination = readCombination(client, request, 'store', operation !== subtract);
    if (combination === null) return;
    if (!operation(combination, collected.clear())) return void collected.clear();
    const result = collect(client, collected.sort(), 0, collected.size, collected.maxElementBytes);
    collected.clear();
    if (result === null) return;
    const { operands, aggregate } = combination;
    // An intersection has put its smallest operand first. Like a difference, it looks up only the members of the first operand.
    const readMembers = Math.min(
      countMembers(operands),
      operation === unite ? Infinity : operands[0].size * operands.length,
    );
    // Not every replica supports AGGREGATE COUNT, so its result is propagated.
    const propagatesEffect = aggregate === 'count' || isCheaperAsEffect(client, readMembers, result);
    storeResult(client, request, 1, result, event, 1, propagatesEffect);
  };
}

function zintercard(client: Client, request: Request): void {
  const combination = readCombination(client, request, 'count', false);
  if (combination !== null) client.reply.integer(countCommon(combination));
}

/** Reads `numkeys key ...` and the options; null after an error reply. */
function readCombination(client: Client, request: Request, use: Use, mayWeigh: boolean): Combination | null {
  const refuse = (error: string): null => (client.reply.error(error), null);
  let i = use === 'store' ? 2 : 1;
  const keyCount = integerAt(client, request, i++);
  if (Number.isNaN(keyCount)) return null;
  if (keyCount < 1)
    return refuse(`ERR at least 1 input key is needed for '${client.command?.fullName ?? ''}' command`);
  if (keyCount > request.count - i) return refuse(SYNTAX_ERROR);
  const { hashSeed } = client.server.keyspace.limits;
  const mayList = (count: number): boolean => mayAllocate(client, count * ELEMENT_OVERHEAD_BYTES);
  const combination: Combination = {
    operands: [],
    aggregate: 'sum',
    withScores: false,
    limit: 0,
    hashSeed,
    mayList,
  };
  while (combination.operands.length < keyCount) {
    const operand = operandAt(client, request, i++);
    if (operand === null) return null;
    combination.operands.push(operand);
  }
  for (; i < request.count; i++) {
    const left = request.count - 1 - i;
    if (mayWeigh && left >= keyCount && request.isWord(i, 'weights')) {
      for (const operand of combination.operands) {
        operand.weight = doubleAt(client, request, ++i, 'ERR weight value is not a float');
        if (Number.isNaN(operand.weight)) return null;
      }
    } else if (mayWeigh && left >= 1 && request.isWord(i, 'aggregate')) {
      const at = ++i;
      const aggregate = AGGREGATES.find((word) => request.isWord(at, word));
      if (aggregate === undefined) return refuse(SYNTAX_ERROR);
      combination.aggregate = aggregate;
    } else if (use === 'reply' && request.isWord(i, 'withscores')) combination.withScores = true;
    else if (use === 'count' && left >= 1 && request.isWord(i, 'limit')) {
      combination.limit = request.integer(++i);
      if (!(combination.limit >= 0)) return refuse("ERR LIMIT can't be negative");
    } else return refuse(SYNTAX_ERROR);
  }
  return combination;
}
