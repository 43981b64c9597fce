/** The list commands. */
import { elementCommands } from './elements.js';
import { pushPopCommands } from './push-pop.js';
import { transferCommands } from './move-and-multi-pop.js';

export const listCommands = [...pushPopCommands, ...elementCommands, ...transferCommands];
