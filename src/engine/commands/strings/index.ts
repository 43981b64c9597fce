/** The string commands. */
import { boundedIncrementCommand } from './bounded-increment.js';
import { changeCommands } from './append-and-setrange.js';
import { comparisonCommands } from './conditional-commands.js';
import { getCommands } from './get.js';
import { incrementCommands } from './increment.js';
import { lcsCommand } from './lcs.js';
import { setStringCommands } from './set.js';

export const stringCommands = [
  ...setStringCommands,
  ...getCommands,
  ...comparisonCommands,
  ...changeCommands,
  ...incrementCommands,
  boundedIncrementCommand,
  lcsCommand,
];
