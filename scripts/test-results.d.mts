export function resultsPathOf(root: string): string;
export function wasEditedSince(root: string, timeMs: number): boolean;
export function recordResult(
  path: string,
  result: { file: string; hasPassed: boolean; cpuSeconds?: number; wallSeconds?: number },
): void;
export function passedFiles(path: string): Set<string>;
