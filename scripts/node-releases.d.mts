export const NODE_RELEASES: readonly string[];
export function nodeReleaseDirectory(version: string): string;
