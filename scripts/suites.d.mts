export const ROOT: string;
export const PARTS: Record<
  string,
  { tests: readonly string[]; guards: readonly string[]; isOnlyForReleases?: true }
>;
export const SUITES: readonly string[];
export const TEST_FILES: readonly string[];
export function suiteOf(path: string): string;
export function staleNames(): string[];
