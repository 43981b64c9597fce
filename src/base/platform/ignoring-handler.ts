/** A connection handler that ignores all events. */
import type { ConnectionHandler } from './platform.js';

/** For a connection whose owner has not set a handler yet, or that has no owner. */
export const IGNORING_HANDLER: ConnectionHandler = {
  onConnect() {},
  onData() {},
  onDrain() {},
  onEnd() {},
  onClose() {},
};
