/** The build derives this module from the server's command table (scripts/build/command-tables.ts). */
import type { CommandDocs } from './command-docs.js';

/** The commands of Vedette's data server, for help without a server. */
export const BUILTIN_DOCS: readonly CommandDocs[];
