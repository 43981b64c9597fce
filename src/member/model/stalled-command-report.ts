/** A command that has stalled or crashed a member's server. Pure. */
import type { StalledCommand } from '../../failover/detection/stalled-command-file.js';

export const STALL_OUTCOMES = ['running', 'ended', 'killed', 'crashed'] as const;

export interface StallReport extends StalledCommand {
  /** When the member noticed the stall, on the wall clock. */
  readonly sinceMs: number;
  /** `killed`: the member has restarted the server. */
  readonly outcome: (typeof STALL_OUTCOMES)[number];
}

/** Describes a stall, as the continuation of a sentence that begins with "The server". */
export function describeStall({ command, client, outcome }: StallReport): string {
  const what = `'${command}' of the client ${client}`;
  switch (outcome) {
    case 'running':
      return `is stuck in ${what}`;
    case 'ended':
      return `was stuck in ${what}, which has ended`;
    case 'killed':
      return `was stuck in ${what}, and was restarted`;
    case 'crashed':
      return `exited while running ${what}`;
  }
}
