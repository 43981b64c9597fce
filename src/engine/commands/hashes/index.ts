/** The hash commands. */
import { expiringFieldCommands } from './expiring-fields.js';
import { fieldCommands } from './fields.js';
import { allFieldsCommands } from './all-fields.js';

export const hashCommands = [...fieldCommands, ...allFieldsCommands, ...expiringFieldCommands];
