export class NpmStart {
  constructor(args: readonly string[], environment: NodeJS.ProcessEnv);
  readonly output: string;
  prints(pattern: RegExp): Promise<RegExpExecArray>;
  stop(): Promise<void>;
}
