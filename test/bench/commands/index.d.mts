interface TableEntry {
  readonly name: string;
  readonly subcommands?: readonly { readonly name: string }[];
}

export function commandsWithoutCase(table: readonly TableEntry[]): string[];
