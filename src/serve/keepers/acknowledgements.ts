/** Undoes a client's CONFIG SET of `min-replicas-to-acknowledge`. A higher value would stop all writes, and a lower one could lose some. */
import type { Logger } from '../../log/logger.js';
import type { Part } from '../parts/part.js';
import type { OwnServer } from '../parts/views.js';
import type { Lasting } from './lasting.js';

/** The member's own change of the setting has reached its view of the server within this time. */
const SETTLED_MS = 2000;

export function keepAcknowledgements(
  server: Part<OwnServer>,
  wanted: number,
  lasting: Pick<Lasting<'acknowledgements'>, 'isDue'>,
  log: Logger,
): void {
  const actual = server.view?.shared.acknowledgements ?? wanted;
  if (!lasting.isDue('acknowledgements', actual !== wanted, SETTLED_MS)) return;
  log.warning(
    `Setting min-replicas-to-acknowledge from ${actual} back to ${wanted}, as the list of members demands.`,
  );
  server.order(['CONFIG', 'SET', 'min-replicas-to-acknowledge', String(wanted)]);
}
