/** The hash commands. */
import { expiringFieldCommands } from './expiring-fields.js';
import { fieldCommands } from './fields.js';
import { wholeHashCommands } from './whole.js';

export const hashCommands = [...fieldCommands, ...wholeHashCommands, ...expiringFieldCommands];
