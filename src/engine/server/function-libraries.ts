/** How FUNCTION RESTORE treats existing libraries. */
export type RestorePolicy = 'flush' | 'append' | 'replace';

/** The libraries of functions, as persistence saves and loads them and replication sends them. */
export interface FunctionLibraries {
  /** The source of every library, in the order in which they were loaded. */
  sources(): readonly string[];
  /** Loads all given libraries, or none if one is wrong. Returns the error, or null. */
  restore(sources: readonly string[], policy: RestorePolicy): string | null;
  /** The error that replacing the current libraries with these would give, or null. Changes nothing. */
  check(sources: readonly string[]): string | null;
}

/** The format of FUNCTION DUMP. Persistence sets it, because it knows the format. */
export interface FunctionPayloads {
  encode(sources: readonly string[]): Buffer;
  /** Null: wrong version or checksum; `broken`: the content cannot be read; `too-large`: `mayExpand` has refused a source. */
  decode(
    payload: string,
    mayExpand: (bytes: number) => boolean,
  ): readonly string[] | 'broken' | 'too-large' | null;
}

/** For INFO and MEMORY STATS. */
export interface ScriptMemory {
  readonly cachedScripts: number;
  readonly cachedScriptBytes: number;
  readonly functions: number;
  readonly libraries: number;
  readonly functionBytes: number;
  /** Memory of the Lua machines for scripts and for functions. */
  readonly scriptMachineBytes: number;
  readonly functionMachineBytes: number;
}

export const NO_SCRIPT_MEMORY: ScriptMemory = {
  cachedScripts: 0,
  cachedScriptBytes: 0,
  functions: 0,
  libraries: 0,
  functionBytes: 0,
  scriptMachineBytes: 0,
  functionMachineBytes: 0,
};
