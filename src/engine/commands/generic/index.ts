/** The commands about keys of any type, and about databases. */
import { databaseCommands } from './databases.js';
import { expiryCommands } from './expiry.js';
import { keyCommands } from './keys.js';
import { listingCommands } from './keys-and-scan.js';
import { objectCommand } from './object.js';
import { sortCommands } from './sort.js';

export const genericCommands = [
  ...keyCommands,
  ...listingCommands,
  ...expiryCommands,
  ...sortCommands,
  objectCommand,
  ...databaseCommands,
];
