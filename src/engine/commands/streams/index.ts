/** The stream commands. */
import type { CommandSpec } from '../../server/dispatch/command.js';
import { addCommands } from './add.js';
import { claimCommands } from './claim.js';
import { deleteCommands } from './delete.js';
import { groupCommand } from './groups.js';
import { idempotenceCommands } from './idempotent-producers.js';
import { infoCommand } from './info.js';
import { pendingCommands } from './pending.js';
import { rangeCommands } from './ranges.js';
import { readCommands } from './read.js';

export const streamCommands: readonly CommandSpec[] = [
  ...addCommands,
  ...idempotenceCommands,
  ...deleteCommands,
  ...rangeCommands,
  ...readCommands,
  ...pendingCommands,
  ...claimCommands,
  groupCommand,
  infoCommand,
];
