/** The hash commands. */
import { fieldCommands } from './fields.js';
import { wholeHashCommands } from './whole.js';

export const hashCommands = [...fieldCommands, ...wholeHashCommands];
