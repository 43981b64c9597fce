/** The set commands. */
import { memberCommands } from './members.js';
import { setOperationCommands } from './operations.js';

export const setCommands = [...memberCommands, ...setOperationCommands];
