export const RECORD: string;
export const RECORDED_PARTS: readonly string[];
export function ownFiles(part: string, root?: string): string[];
export function digestOf(part: string, root?: string): string;
export function changedParts(root?: string): string[];
export function recordRun(part: string, digest: string | null, root?: string): void;
