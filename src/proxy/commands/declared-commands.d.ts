/** The build derives this module from the server's command table (scripts/build/command-tables.ts). */

/** Lower-case names, separated by spaces. `name|subcommand` is a subcommand. */
export const READS: string;
export const SCANS: string;
export const WRITES: string;
export const BLOCKING_WRITES: string;

/** The index of the first key or shard channel, for each command that has it at a fixed position. */
export const FIRST_KEY_INDEXES: ReadonlyMap<string, number>;
