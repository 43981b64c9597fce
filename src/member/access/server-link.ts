/**
 * Exchanges users and settings with the member's local server (instance/administration/member-protocol.ts). Only one instruction is in flight at a
 * time.
 */
import type { Assignment } from '../../instance/administration/config-changes.js';
import {
  MEMBER_COMMAND,
  statusShape,
  type Instruction,
  type ServerStatus,
} from '../../instance/administration/member-protocol.js';
import { parseJson } from '../../base/platform/json-schemas.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import { checkLeadership } from '../components/leadership-check.js';
import type { ServerProcess } from '../components/server-process.js';

export class ServerLink {
  /** Null until the running server process has responded. */
  status: ServerStatus | null = null;
  /** The users and directives of `--config`, as the latest process has read them. */
  files: readonly Assignment[] | null = null;
  private run = 0;
  /** `telling`: an instruction is in flight. `telling-again`: another one has become due in the meantime. */
  private state: 'idle' | 'telling' | 'telling-again' = 'idle';
  private isOutdated = true;
  private hasFailed = false;

  constructor(
    readonly server: ServerProcess,
    private readonly flagLines: readonly Assignment[],
    private readonly onChange: () => void,
  ) {
    server.channel.listeners.status = () => {
      this.isOutdated = true;
      onChange();
    };
  }

  /** Discards the status of a server process that has exited. */
  refresh(): void {
    if (this.run === this.server.run) return;
    this.run = this.server.run;
    this.status = null;
    this.isOutdated = true;
  }

  /**
   * Sends an instruction if it has any content, or if the server's status may be outdated. If another instruction is in flight, `onChange`
   * is called after it instead.
   */
  sendInstruction(instruction: Omit<Instruction, 'runId'>, onSent: () => void): void {
    const { run, status, state } = this;
    const hasContent = Object.values(instruction).some((value) => value !== undefined);
    if (run === 0 || (!this.isOutdated && !hasContent)) return;
    this.state = state === 'idle' ? 'telling' : 'telling-again';
    if (this.state === 'telling-again') return;
    this.isOutdated = false;
    this.send({ runId: status?.runId ?? '', ...instruction }, (response) => {
      if (response === null || run !== this.server.run || run !== this.run) return this.fail();
      const hasChanged =
        hasContent || this.state === 'telling-again' || JSON.stringify(response) !== JSON.stringify(status);
      this.hasFailed = false;
      this.status = response;
      if (response.files !== undefined) this.files = [...response.files, ...this.flagLines];
      this.state = 'idle';
      onSent();
      if (hasChanged) this.onChange();
    });
  }

  checkLeadership(callback: (leads: boolean) => void): void {
    const connection = this.server.connect();
    checkLeadership(connection, (leads) => {
      connection.close();
      callback(leads);
    });
  }

  close(): void {
    this.run = 0;
    this.server.channel.listeners.status = undefined;
  }

  private send(instruction: Instruction, callback: (status: ServerStatus | null) => void): void {
    this.server.channel.request(
      [MEMBER_COMMAND, 'TELL', bytesFromText(JSON.stringify(instruction))],
      (_error, reply) =>
        callback(typeof reply === 'string' ? parseJson(textFromBytes(reply), statusShape) : null),
    );
  }

  /**
   * The first retry after a failure is immediate, and further ones follow the member's reconciliations. `ServerProcess` logs why the server
   * does not respond.
   */
  private fail(): void {
    this.state = 'idle';
    this.isOutdated = true;
    if (!this.hasFailed) this.onChange();
    this.hasFailed = true;
  }
}
