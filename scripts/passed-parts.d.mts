export const RECORD: string;
export const RECORDED_PARTS: readonly string[];
export function ownFiles(part: string, root?: string): string[];
export function digestOf(part: string, root?: string): string;
export function changedParts(root?: string): string[];
export function recordRun(part: string, digest: string | null, root?: string): void;
export function checkoutDigest(root?: string): string;
export function pendingSuites(root?: string): string[];
export function recordReleaseRun(suite: string, digest: string, hasPassed: boolean, root?: string): void;
