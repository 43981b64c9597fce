export const LAYERS: Readonly<Record<string, readonly (readonly string[])[]>>;
export function layerOf(parent: string, name: string): number;
export function importProblem(file: string, specifier: string): string | null;
