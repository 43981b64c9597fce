/** The geo commands. */
import { positionCommands } from './positions.js';
import { searchCommands } from './search-commands.js';

export const geoCommands = [...positionCommands, ...searchCommands];
