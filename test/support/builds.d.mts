export function builtRelease(): Promise<string>;
