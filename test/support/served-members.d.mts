import type { ChildProcess } from 'node:child_process';

export interface ServedMember {
  readonly child: ChildProcess;
  readonly log: string;
  readonly exit: Promise<number | string>;
}

export class ServedMembers {
  readonly directory: string;
  readonly port: number;
  /** The `vedette` of the next starts and commands. */
  program: string;
  environment: Record<string, string>;
  readonly members: Map<number, ServedMember>;
  constructor(port: number, program?: string);
  hostOf(number: number): string;
  nameOf(number: number): string;
  folderOf(number: number): string;
  start(number: number, list: readonly number[], ...flags: string[]): ServedMember;
  stop(number: number, signal?: NodeJS.Signals): Promise<number | string>;
  pidsOf(number: number): number[];
  statusOf(number: number, path: string, init?: RequestInit): Promise<number>;
  untilReady(...numbers: number[]): Promise<void>;
  run(...args: string[]): Promise<{ status: number; output: string }>;
  close(): Promise<void>;
}

export function pidsFrom(pid: number): number[];
