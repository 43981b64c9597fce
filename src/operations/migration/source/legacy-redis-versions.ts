/** How Redis 5 and 6 differ from later releases. Pure. */
import type { InfoFields } from '../../../client/info.js';
import { FOOTER_BYTES } from '../../../data/rdb/format.js';
import { withFooter } from '../../../engine/persistence/rdb/dump-payload.js';
import type { Args } from '../../backup/taking/source-connections.js';

export const MIN_MAJOR_VERSION = 5;
const RDB_VERSION = 9;

/** NaN if the server does not report its release. */
export function releaseOf(info: InfoFields): number {
  return Number.parseFloat(info.get('redis_version') ?? '');
}

export function isOldRedis(info: InfoFields): boolean {
  return releaseOf(info) < 7;
}

/** A command of a rollback in the forms that Redis 5 knows. Only strings may come as payloads. */
export function forOldRedis(args: Args): Args[] {
  const [name, key] = args;
  if (name === 'SET' && args[3] === 'PXAT') return [args.slice(0, 3), ['PEXPIREAT', key, args[4]]];
  if (name === 'XSETID') return [args.slice(0, 3)];
  if (name === 'XGROUP') return args[1] === 'CREATE' ? [args.slice(0, 5)] : [];
  if (name !== 'RESTORE') return [args];
  const body = Buffer.from(args[3].slice(0, -FOOTER_BYTES), 'latin1');
  return [args.with(3, withFooter(body, RDB_VERSION).latin1Slice())];
}
