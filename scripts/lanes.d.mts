import type { SpawnOptions } from 'node:child_process';

export interface Step {
  readonly name: string;
  readonly command: readonly string[];
  readonly hasTests?: boolean;
  readonly isBackground?: boolean;
}

export function runLanes(
  lanes: readonly (readonly Step[])[],
  options: SpawnOptions,
  print?: (line: string) => void,
): Promise<boolean>;
