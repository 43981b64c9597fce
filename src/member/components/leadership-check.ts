/**
 * Checks whether a server is the master right now. It sends a read, because a durable master replies to reads only while no other master
 * can have been elected.
 */
import type { ClientConnection } from '../../client/connection.js';
import { LEADERSHIP_CHECK_TIMEOUT_MS } from '../timeouts.js';

export function checkLeadership(connection: ClientConnection, callback: (leads: boolean) => void): void {
  let hasRead = false;
  connection.ask(
    ['DBSIZE'],
    (_error, reply) => (hasRead = typeof reply === 'number'),
    LEADERSHIP_CHECK_TIMEOUT_MS,
  );
  connection.ask(
    ['ROLE'],
    (_error, reply) => callback(hasRead && Array.isArray(reply) && reply[0] === 'master'),
    LEADERSHIP_CHECK_TIMEOUT_MS,
  );
}
