/** The parsed options of `vedette backups` and `vedette restore`. */
import type { SlotSet } from '../../../cluster/view/slots.js';
import type { ServerFlags } from './server-flags.js';

export interface ListingFlags {
  readonly verify?: true;
  readonly delete?: number;
  readonly identity?: readonly string[];
  readonly json?: true;
}

export interface RestoreFlags extends ServerFlags {
  readonly from?: readonly string[];
  readonly discard?: true;
  readonly serveIncomplete?: true;
  readonly identity?: readonly string[];
  readonly until?: number;
  readonly toFile?: string;
  readonly match?: string;
  readonly slots?: SlotSet;
  readonly replace?: true;
  readonly replaceUsers?: true;
  readonly dataOnly?: true;
  readonly dryRun?: true;
  readonly allowIncomplete?: true;
  readonly json?: true;
}
