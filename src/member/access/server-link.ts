/** A member's link to its own server, for users and settings (instance/administration/protocol.ts). It has one instruction under way at a time. */
import type { Assignment } from '../../instance/administration/changes.js';
import {
  MEMBER_COMMAND,
  statusShape,
  type Instruction,
  type ServerStatus,
} from '../../instance/administration/protocol.js';
import { LONGEST_WAIT_MS } from '../../instance/administration/times.js';
import type { KeptConnection } from '../../client/kept-connection.js';
import { parseJson } from '../../base/platform/json-shapes.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import { askLeads } from '../components/lead-proof.js';
import type { ServerProcess } from '../components/server-process.js';
import { COMMAND_TIMEOUT_MS } from '../times.js';

export class ServerLink {
  /** Null until the running process has answered. */
  status: ServerStatus | null = null;
  /** The users and directives of `--config`, as the latest process has read them. */
  files: readonly Assignment[] | null = null;
  private readonly connection: KeptConnection;
  private run = 0;
  /** `telling-again`: a further instruction has come meanwhile. */
  private state: 'idle' | 'waiting' | 'telling' | 'telling-again' = 'idle';
  private hasFailed = false;

  constructor(
    readonly server: ServerProcess,
    private readonly flagLines: readonly Assignment[],
    private readonly onChange: () => void,
  ) {
    this.connection = server.connect();
  }

  /** Forgets the status of a process that has ended. */
  refresh(): void {
    if (this.run === this.server.run) return;
    this.run = this.server.run;
    this.status = null;
  }

  /** Sends an instruction if it has any content, or the status may be outdated. While another one is under way, the owner is called after that. */
  tell(instruction: Omit<Instruction, 'runId'>, onTold: () => void): void {
    const { run, status, state } = this;
    const hasContent = Object.values(instruction).some((value) => value !== undefined);
    if (run === 0 || (state !== 'idle' && !hasContent)) return;
    this.state = state === 'idle' || state === 'waiting' ? 'telling' : 'telling-again';
    if (this.state === 'telling-again') return;
    this.send({ runId: status?.runId ?? '', ...instruction }, (answer) => {
      if (answer === null || run !== this.server.run || run !== this.run) return this.fail();
      const isNews =
        hasContent || this.state === 'telling-again' || JSON.stringify(answer) !== JSON.stringify(status);
      this.hasFailed = false;
      this.status = answer;
      if (answer.files !== undefined) this.files = [...answer.files, ...this.flagLines];
      this.wait(answer.revision);
      onTold();
      if (isNews) this.onChange();
    });
  }

  /** The callback gets the server's problem with each assignment, or null if it does not answer. */
  check(trial: readonly Assignment[], callback: (problems: ServerStatus['problems'] | null) => void): void {
    this.send({ runId: '', trial }, (answer) => callback(answer?.problems ?? null));
  }

  askLeads(callback: (leads: boolean) => void): void {
    const kept = this.server.connect();
    askLeads(kept.open(), (leads) => {
      kept.close();
      callback(leads);
    });
  }

  close(): void {
    this.run = 0;
    this.connection.close();
  }

  private send(instruction: Instruction, callback: (status: ServerStatus | null) => void): void {
    this.connection
      .open()
      .ask(
        [MEMBER_COMMAND, 'TELL', bytesFromText(JSON.stringify(instruction))],
        (_error, reply) =>
          callback(typeof reply === 'string' ? parseJson(textFromBytes(reply), statusShape) : null),
        COMMAND_TIMEOUT_MS,
      );
  }

  private wait(revision: number): void {
    this.state = 'waiting';
    this.connection.open().ask(
      [MEMBER_COMMAND, 'WAIT', String(revision)],
      (_error, reply) => {
        if (this.state !== 'waiting') return;
        if (reply !== 'OK') return this.fail();
        this.state = 'idle';
        this.tell({}, () => undefined);
      },
      LONGEST_WAIT_MS + COMMAND_TIMEOUT_MS,
    );
  }

  /** The first try after a failure comes at once, and further ones with the member's reconciliations. The part logs why its server does not answer. */
  private fail(): void {
    this.state = 'idle';
    if (!this.hasFailed) this.onChange();
    this.hasFailed = true;
  }
}
