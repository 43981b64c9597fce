/**
 * The errors with which a partitioned member makes client libraries try the next sentinel. AUTH, SENTINEL MASTERS and SENTINEL FAILOVER are
 * never refused, because operators and `vedette status` need them when a group has lost its majority.
 */
import type { Command } from '../../engine/server/dispatch/command.js';

const REASON = 'This member is cut off from its group, and cannot tell which server is the master';

export function cutOffRefusal({ fullName }: Command): string | null {
  switch (fullName) {
    // Predis tries another sentinel only after this code.
    case 'sentinel|get-master-addr-by-name':
    case 'sentinel|get-primary-addr-by-name':
      return `IDONTKNOW ${REASON}`;
    // Lettuce moves on only if its handshake fails, and node-redis if SENTINEL MASTER does.
    case 'hello':
    case 'sentinel|master':
    case 'sentinel|primary':
      return `LOADING ${REASON}`;
    default:
      return null;
  }
}
