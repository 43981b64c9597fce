/** XLEN, XRANGE and XREVRANGE. */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt } from '../../server/dispatch/command.js';
import { StreamId } from '../../../data/value-types/stream/stream-id.js';
import { STREAM } from '../../../data/value-types/stream/type.js';
import { integerAt } from '../arguments.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { readAs, sizeOf } from '../typed-key-lookup.js';
import { boundAt } from './ids.js';
import { writeEntries } from './replies.js';
import { reads } from './shared-command-flags.js';

const OPEN_ENDS = { changes: ['6.2.0 exclusive ranges'] };

export const rangeCommands = [
  reads('xlen key@0', 2, '5.0.0', 'Counts the entries of a stream.', sizeOf(STREAM), {
    complexity: 'O(1)',
    flags: ['readonly', 'fast'],
    keys: [keyAt(1, 'RO')],
  }),
  reads(
    'xrange key@0 start end [COUNT=count:integer]',
    -4,
    '5.0.0',
    'Lists the entries in an interval of ids.',
    (client, request) => range(client, request, false),
    OPEN_ENDS,
  ),
  reads(
    'xrevrange key@0 end start [COUNT=count:integer]',
    -4,
    '5.0.0',
    'Lists the entries in an interval of ids, last first.',
    (client, request) => range(client, request, true),
    OPEN_ENDS,
  ),
];

const start = new StreamId();
const end = new StreamId();

function range(client: Client, request: Request, isBackwards: boolean): void {
  const { reply } = client;
  if (!boundAt(client, request, isBackwards ? 3 : 2, start, 'start')) return;
  if (!boundAt(client, request, isBackwards ? 2 : 3, end, 'end')) return;
  let maxCount = Infinity;
  for (let i = 4; i < request.count; i += 2) {
    if (!request.isWord(i, 'count') || i + 1 === request.count) return reply.error(SYNTAX_ERROR);
    maxCount = integerAt(client, request, i + 1);
    if (Number.isNaN(maxCount)) return;
  }
  const stream = readAs(client, request, 1, STREAM);
  if (stream === null) return;
  if (maxCount <= 0 && stream.exists) return reply.nullArray();
  const { cursor } = stream;
  const has = isBackwards ? cursor.seekBack(end) : cursor.seek(start);
  writeEntries(
    reply,
    cursor,
    has ? cursor.countTo(isBackwards ? start : end, maxCount, isBackwards) : 0,
    isBackwards,
  );
}
