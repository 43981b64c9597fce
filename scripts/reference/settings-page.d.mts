import type { Names } from './names.mjs';

export function mismatchesOf(names: Names): string[];
export function settingsPage(): string;
