/** The progress of a running migration, as the `message` of CLUSTER GETSLOTMIGRATIONS. vedette-cli reads it, too. */
export interface MigrationProgress {
  readonly slots: number;
  readonly keys: number;
}

export function formatProgress({ slots, keys }: MigrationProgress): string {
  return `sent ${slots} slots, ${keys} keys`;
}

export function parseProgress(message: string): MigrationProgress | null {
  const [, slots, keys] = /^sent ([0-9]+) slots, ([0-9]+) keys$/.exec(message) ?? [];
  return slots === undefined || keys === undefined ? null : { slots: Number(slots), keys: Number(keys) };
}
