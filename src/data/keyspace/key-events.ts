/** The events of keyspace notifications. Each group of commands defines its own events as constants. */
import { KeyspaceEvents } from '../../base/config/keyspace-events.js';

export interface KeyEvent {
  /** One bit of `notify-keyspace-events`. */
  readonly eventClass: number;
  readonly name: string;
}

export function keyEvent(eventClass: keyof typeof KeyspaceEvents, name: string): KeyEvent {
  return { eventClass: KeyspaceEvents[eventClass], name };
}

export const NEW_KEY = keyEvent('NewKey', 'new');
export const KEY_MISS = keyEvent('KeyMiss', 'keymiss');
export const DELETED = keyEvent('Generic', 'del');
export const EXPIRED = keyEvent('Expired', 'expired');
export const EXPIRY_SET = keyEvent('Generic', 'expire');
