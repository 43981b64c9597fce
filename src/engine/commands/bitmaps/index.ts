/** The bitmap commands. A bitmap is a string, and bit 0 is the highest bit of its first byte. */
import { bitFieldCommands } from './bitfield.js';
import { bitOperationCommands } from './bitop.js';
import { bitCommands } from './bits.js';

export const bitmapCommands = [...bitCommands, ...bitOperationCommands, ...bitFieldCommands];
