/** The list commands. */
import { elementCommands } from './elements.js';
import { endCommands } from './ends.js';
import { transferCommands } from './transfers.js';

export const listCommands = [...endCommands, ...elementCommands, ...transferCommands];
