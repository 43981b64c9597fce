/** The sorted set commands. */
import { memberCommands } from './members.js';
import { operationCommands } from './operations.js';
import { popCommands } from './pops.js';
import { rangeCommands } from './range-commands.js';

export const sortedSetCommands = [...memberCommands, ...rangeCommands, ...popCommands, ...operationCommands];
