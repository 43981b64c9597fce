export function builtRelease(commit?: string): Promise<string>;
