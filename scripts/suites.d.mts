export const ROOT: string;
export const GATE: readonly string[];
export const PARTS: Record<string, readonly string[]>;
export const SUITES: readonly string[];
export const TEST_FILES: readonly string[];
export function suiteOf(path: string): string;
export function isVirtual(path: string): boolean;
export function staleNames(): string[];
