/** A member's link to its own server, for users and settings (administration/protocol.ts). It has one instruction under way at a time. */
import type { Assignment } from '../../administration/changes.js';
import {
  LONGEST_WAIT_MS,
  MEMBER_COMMAND,
  statusShape,
  type Instruction,
  type ServerStatus,
} from '../../administration/protocol.js';
import type { KeptConnection } from '../../client/kept-connection.js';
import { parseJson } from '../../platform/json-shapes.js';
import type { Timer, Timers } from '../../platform/platform.js';
import { bytesFromText, textFromBytes } from '../../resp/ascii.js';
import { askLeads } from '../parts/lead-proof.js';
import type { Part } from '../parts/part.js';
import type { OwnServer } from '../parts/views.js';

const TIMEOUT_MS = 3000;
const RETRY_MS = 50;

export class ServerLink {
  /** Null until the running process has answered. */
  status: ServerStatus | null = null;
  /** The users and directives of `--config`, as the latest process has read them. */
  files: readonly Assignment[] | null = null;
  private readonly telling: KeptConnection;
  private readonly waiting: KeptConnection;
  private run = 0;
  private isTelling = false;
  private isWaiting = false;
  private isOutdated = true;
  private retry: Timer | null = null;

  constructor(
    readonly server: Part<OwnServer>,
    private readonly timers: Timers,
    private readonly onChange: () => void,
  ) {
    this.telling = server.connect();
    this.waiting = server.connect();
  }

  /** Forgets the status of a process that has ended. */
  refresh(): void {
    if (this.run === this.server.run) return;
    this.run = this.server.run;
    this.status = null;
    this.isOutdated = true;
  }

  /** Sends an instruction if it has any content, or the status may be outdated. Does nothing while another one is under way. */
  tell(instruction: Omit<Instruction, 'runId'>, onTold: () => void): void {
    const { run, status } = this;
    if (run === 0 || this.isTelling || this.retry !== null) return;
    if (!this.isOutdated && Object.values(instruction).every((value) => value === undefined))
      return this.wait();
    this.isTelling = true;
    this.isOutdated = false;
    this.send({ ...instruction, runId: status?.runId ?? '' }, (answer) => {
      this.isTelling = false;
      if (answer === null || run !== this.server.run) return this.tryLater();
      this.status = answer;
      this.files = answer.files ?? this.files;
      onTold();
      this.onChange();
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
    this.retry?.cancel();
    this.telling.close();
    this.waiting.close();
  }

  private send(instruction: Instruction, callback: (status: ServerStatus | null) => void): void {
    this.telling
      .open()
      .ask(
        [MEMBER_COMMAND, 'TELL', bytesFromText(JSON.stringify(instruction))],
        (_error, reply) =>
          callback(typeof reply === 'string' ? parseJson(textFromBytes(reply), statusShape) : null),
        TIMEOUT_MS,
      );
  }

  private wait(): void {
    if (this.isWaiting || this.status === null) return;
    this.isWaiting = true;
    this.waiting.open().ask(
      [MEMBER_COMMAND, 'WAIT', String(this.status.revision)],
      (_error, reply) => {
        this.isWaiting = false;
        if (reply !== 'OK') return this.tryLater();
        this.isOutdated = true;
        this.onChange();
      },
      LONGEST_WAIT_MS + TIMEOUT_MS,
    );
  }

  /** The part logs why its server does not answer. */
  private tryLater(): void {
    this.isOutdated = true;
    if (this.run === 0) return;
    this.retry ??= this.timers.after(RETRY_MS, () => {
      this.retry = null;
      this.onChange();
    });
  }
}
