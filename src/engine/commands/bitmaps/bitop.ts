/** BITOP. The result is made piece by piece from all sources, and zeros follow the end of each string. */
import { STAGE } from '../../../data/kernels/code/areas.js';
import { kernels, workspace } from '../../../data/kernels/workspace.js';
import { DELETED, keyEvent } from '../../../data/keyspace/key-events.js';
import { DetachedValue, TypeCode } from '../../../data/keyspace/value.js';
import { copyBytes } from '../../../base/resp/buffer-operations.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, keyRange } from '../../server/dispatch/command.js';
import { StringVariant } from '../../../data/value-types/string/string.js';
import { STRING } from '../../../data/value-types/string/type.js';
import { commandsWith } from '../declaration.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { readAs } from '../typed-key-lookup.js';
import { mayAllocate } from '../memory-check.js';
import { PIECE_BYTES } from './offsets.js';

const SET = keyEvent('String', 'set');

export const bitOperationCommands = [
  commandsWith({
    group: 'bitmap',
    complexity: 'O(N) in the bytes of all strings',
    flags: ['write', 'denyoom'],
    keys: [keyAt(2, 'OW', 'update'), keyRange(3, -1, 1, 'RO', 'access')],
  })(
    'bitop operation<AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE> destkey@0 key@1...',
    -4,
    '2.6.0',
    'Combines strings bit by bit and stores the result.',
    bitop,
  ),
];

/** Functions of two bits, as the terms of `combineBits`. */
const enum Gate {
  Xor = 3,
  And = 4,
  OnlyFirst = 5,
  OnlySecond = 6,
  Or = 7,
  NotFirst = 9,
}

const CLASSIC = ['and', 'or', 'xor', 'not'] as const;
const OPERATIONS = [...CLASSIC, 'diff', 'diff1', 'andor', 'one'] as const;
type Operation = (typeof OPERATIONS)[number];

interface Source {
  readonly bytes: Buffer;
  readonly start: number;
  readonly length: number;
}

/** The distance between the pieces in the kernels' staging area. A kernel may write a few bytes beyond each piece. */
const PIECE_DISTANCE = PIECE_BYTES + 64;
const RESULT = STAGE;
const SOURCE = RESULT + PIECE_DISTANCE;
/** For ONE the bits that are set in several sources; for DIFF1 and ANDOR those that are set in a source after the first. */
const OTHERS = SOURCE + PIECE_DISTANCE;
const REPEATED = OTHERS + PIECE_DISTANCE;
const COPIES_OF_NEWER_OPERATIONS = 3;

function bitop(client: Client, request: Request): void {
  const { reply, database } = client;
  let index = 0;
  while (index < OPERATIONS.length && !request.isWord(1, OPERATIONS[index])) index++;
  if (index === OPERATIONS.length) return reply.error(SYNTAX_ERROR);
  const operation = OPERATIONS[index];
  const isClassic = index < CLASSIC.length;
  if (operation === 'not' && request.count !== 4)
    return reply.error('ERR BITOP NOT must be called with a single source key.');
  if (!isClassic && operation !== 'one' && request.count === 4)
    return reply.error(`ERR BITOP ${operation.toUpperCase()} must be called with at least two source keys.`);
  const sources: Source[] = [];
  let length = 0;
  for (let i = 3; i < request.count; i++) {
    database.keyspace.reuseEntries();
    const source = readAs(client, request, i, STRING);
    if (source === null) return;
    sources.push({ bytes: source.bytes, start: source.start, length: source.length });
    length = Math.max(length, source.length);
  }
  // The newer operations also propagate their result.
  if (!mayAllocate(client, length * (isClassic ? 1 : COPIES_OF_NEWER_OPERATIONS))) return;
  const result = new DetachedValue(TypeCode.String, database.keyspace.limits);
  // A running snapshot uses the staging area to save the old value, so the key is prepared first.
  const target = database.at(request, 2).forWrite();
  if (length > 0) {
    compute(operation, sources, length, result);
    target.replace(result);
    target.changed(SET);
  } else if (target.exists) {
    target.remove();
    target.changed(DELETED);
  } else return reply.integer(0);
  reply.integer(length);
  if (isClassic) return;
  // Only Redis 8 has the other operations, so replicas receive the result.
  const writer = client.server.dispatcher.propagateAs(client, length > 0 ? 3 : 2);
  if (length > 0) writer?.text('SET').copy(request, 2).bytes(target.bytes, target.start, target.end);
  else writer?.text('DEL').copy(request, 2);
}

function compute(operation: Operation, sources: Source[], length: number, result: DetachedValue): void {
  result.variant = StringVariant.Raw;
  if (length <= PIECE_BYTES) {
    computePiece(operation, sources, 0, length);
    return result.fill(workspace, RESULT, length, 0, true);
  }
  result.resize(length, 0);
  for (let offset = 0; offset < length; offset += PIECE_BYTES) {
    const pieceBytes = Math.min(PIECE_BYTES, length - offset);
    if (offset > 0) dropEnded(sources, offset);
    computePiece(operation, sources, offset, pieceBytes);
    copyBytes(workspace, RESULT, result.bytes, result.start + offset, pieceBytes);
  }
}

/** Drops the sources that have ended, because one source of zeros has the same effect as many, and costs less. */
function dropEnded(sources: Source[], offset: number): void {
  let kept = 1;
  let hasEnded = false;
  for (let i = 1; i < sources.length; i++) {
    if (sources[i].length > offset || !hasEnded) sources[kept++] = sources[i];
    hasEnded ||= sources[i].length <= offset;
  }
  sources.length = kept;
}

function computePiece(
  operation: Operation,
  sources: readonly Source[],
  offset: number,
  length: number,
): void {
  const hasOthers = operation === 'one' || operation === 'diff1' || operation === 'andor';
  stage(sources[0], offset, length, RESULT);
  if (hasOthers) workspace.fill(0, OTHERS, OTHERS + length);
  for (let i = 1; i < sources.length; i++) {
    stage(sources[i], offset, length, SOURCE);
    if (operation === 'and') combine(RESULT, SOURCE, length, Gate.And);
    else if (operation === 'or') combine(RESULT, SOURCE, length, Gate.Or);
    else if (operation === 'xor') combine(RESULT, SOURCE, length, Gate.Xor);
    else if (operation === 'diff') combine(RESULT, SOURCE, length, Gate.OnlyFirst);
    else if (operation === 'one') {
      kernels.combineBits(REPEATED, RESULT, SOURCE, length, Gate.And);
      combine(OTHERS, REPEATED, length, Gate.Or);
      combine(RESULT, SOURCE, length, Gate.Or);
    } else combine(OTHERS, SOURCE, length, Gate.Or);
  }
  if (operation === 'not') combine(RESULT, RESULT, length, Gate.NotFirst);
  else if (operation === 'one') combine(RESULT, OTHERS, length, Gate.OnlyFirst);
  else if (hasOthers) combine(RESULT, OTHERS, length, operation === 'andor' ? Gate.And : Gate.OnlySecond);
}

function stage(source: Source, offset: number, length: number, to: number): void {
  const copied = Math.max(0, Math.min(length, source.length - offset));
  if (copied > 0) copyBytes(source.bytes, source.start + offset, workspace, to, copied);
  if (copied < length) workspace.fill(0, to + copied, to + length);
}

function combine(target: number, source: number, length: number, gate: Gate): void {
  kernels.combineBits(target, target, source, length, gate);
}
