export type Names = Readonly<
  Record<'directives' | 'sentinelSettings' | 'errors' | 'events' | 'fields', readonly string[]>
>;

export function namesInCode(): Names;
