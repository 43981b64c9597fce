/**
 * Gates are conditions under which commands are refused. A gate is registered only while its condition is possible
 * (this server is a replica, a file is loading, a disk failed), so a healthy master checks no gates.
 */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { Command } from './command.js';

/** The precedence of refusals, as in Redis. EXEC has the ranks of the commands in its transaction. */
export enum GateRank {
  /** A connection beyond `maxclients`. */
  Admission = 5,
  Cluster = 10,
  Redirect = 15,
  OutOfMemory = 20,
  Misconfiguration = 30,
  /** A master of a durable group that does not know whether it still is the master. */
  NotLeading = 35,
  StalledFsync = 37,
  NotEnoughReplicas = 40,
  ReadOnlyReplica = 50,
  /** A new, empty group of `vedette serve` that waits for an operator. */
  Withheld = 52,
  Migration = 55,
  Restore = 57,
  StaleReplica = 60,
  Loading = 70,
  Busy = 80,
}

export interface Gate {
  readonly rank: GateRank;
  /** The error text, or null if the command may run. `writes`: the command, or its transaction, writes. */
  refusal(client: Client, command: Command, request: Request, writes: boolean): string | null;
}

/** Whether a disk error refuses the command. The outcome of a session is exempt, because its proxy would have to guess it. */
export function needsDisk({ name, fullName }: Command, writes: boolean): boolean {
  return name === 'ping' || (writes && fullName !== 'session|resume');
}

export class CommandGates {
  /** Counts the refusals of commands, also of those that scripts call. */
  refusalCount = 0;
  private gates: Gate[] = [];

  get isEmpty(): boolean {
    return this.gates.length === 0;
  }

  add(gate: Gate): void {
    if (this.gates.includes(gate)) return;
    this.gates = [...this.gates, gate].sort((a, b) => a.rank - b.rank);
  }

  remove(gate: Gate): void {
    this.gates = this.gates.filter((other) => other !== gate);
  }

  refusal(client: Client, command: Command, request: Request, writes: boolean): string | null {
    const { gates } = this;
    for (let i = 0; i < gates.length; i++) {
      const text = gates[i].refusal(client, command, request, writes);
      if (text !== null) return this.counted(text);
    }
    return null;
  }

  has(rank: GateRank): boolean {
    for (const gate of this.gates) if (gate.rank === rank) return true;
    return false;
  }

  refuses(rank: GateRank, client: Client, command: Command, request: Request, writes: boolean): boolean {
    return this.refusalOfRank(rank, client, command, request, writes) !== null;
  }

  refusalOfRank(
    rank: GateRank,
    client: Client,
    command: Command,
    request: Request,
    writes: boolean,
  ): string | null {
    for (const gate of this.gates) {
      const text = gate.rank === rank ? gate.refusal(client, command, request, writes) : null;
      if (text !== null) return this.counted(text);
    }
    return null;
  }

  /**
   * Like {@link refusal}, for a command that a script calls.
   * @param ruling what the script does with a gate: `ignore` skips it, null applies it, another text replaces the
   * gate's text
   */
  refusalInScript(
    client: Client,
    command: Command,
    request: Request,
    writes: boolean,
    ruling: (rank: GateRank, command: Command) => 'ignore' | string | null,
  ): string | null {
    for (const gate of this.gates) {
      const ruled = ruling(gate.rank, command);
      if (ruled === 'ignore') continue;
      const text = gate.refusal(client, command, request, writes);
      if (text !== null) return this.counted(ruled ?? text);
    }
    return null;
  }

  private counted(text: string): string {
    this.refusalCount++;
    return text;
  }
}
