/**
 * Turns the commands that change users and settings into writes of the whole group.
 *
 * Such a command waits until the member has the group's latest changes and the turn to make its own. Then all waiting commands run as one
 * batch, and their replies wait until the group has stored the results. So the server validates the arguments as usual, and the other
 * members get only the resulting values, with hashed passwords.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import { DeferredReply } from '../../engine/server/clients/deferred-reply.js';
import type { Server } from '../../engine/server/server.js';
import type { Assignment, Subject, SubjectValue } from './config-changes.js';
import type { Instruction, ServerStatus } from './member-protocol.js';
import { CLIENT_WAIT_MS } from './timeouts.js';

type ServerParts = Pick<
  Server,
  | 'beginTurn'
  | 'blocking'
  | 'clientCloseListeners'
  | 'clients'
  | 'closeListeners'
  | 'log'
  | 'platform'
  | 'resumeLater'
>;

const NOT_MADE_ERROR =
  'TRYAGAIN The change was not made, because the member of this server does not answer. Restart the member that `vedette status` names';
const NOT_CONFIRMED_ERROR =
  'INCOMPLETE The member of this server has not confirmed the change, which may still take effect';

type CompletionCallback = (problem: string | null) => void;

interface Batch {
  /** The clients whose next change belongs to this batch. */
  readonly admitted: Set<Client>;
  readonly assignments: Map<Subject, SubjectValue>;
  readonly callbacks: CompletionCallback[];
  isOpen: boolean;
}

export class ConfigChangeBatches {
  private number = 0;
  private batch: Batch | null = null;
  private waiting = new Set<Client>();
  private readonly refused = new WeakMap<Client, string>();
  private timeout: Timer | null = null;

  constructor(
    private readonly server: ServerParts,
    private readonly onChange: () => void,
  ) {
    server.clientCloseListeners.push((client) => this.waiting.delete(client));
    server.closeListeners.push(() => this.timeout?.cancel());
  }

  get status(): Pick<ServerStatus, 'wantedBatch' | 'isOpen' | 'batch'> {
    const { batch, number } = this;
    return {
      wantedBatch: batch === null && this.waiting.size > 0 ? number + 1 : null,
      isOpen: batch?.isOpen === true,
      batch: batch?.isOpen === false ? { number, assignments: [...batch.assignments] } : null,
    };
  }

  /** As `AdministrationPort.intercept`, for a command that changes the group. */
  intercept(client: Client, request: Request): string | boolean {
    const refusal = this.refused.get(client);
    this.refused.delete(client);
    if (refusal !== undefined) return refusal;
    if (this.batch?.admitted.delete(client) === true) return false;
    client.postponed = request.keep();
    this.waiting.add(client);
    if (this.waiting.size === 1) this.restartTimeout();
    this.onChange();
    return true;
  }

  /** Adds the results of the running command to the open batch. */
  add(client: Client, assignments: readonly Assignment[], writeReply: () => void): void {
    const { server, batch } = this;
    // A transaction whose script was suspended outlasts its batch, so its results start a new one.
    const targetBatch = batch ?? this.open(new Set());
    if (!targetBatch.isOpen) this.number++;
    for (const [subject, value] of assignments) targetBatch.assignments.set(subject, value);
    if (server.blocking.mayBlock(client) && !client.closeAfterReply) {
      const late = new DeferredReply(client);
      targetBatch.callbacks.push((problem) =>
        late.send(problem === null ? writeReply : () => client.reply.error(problem)),
      );
      late.wait();
    } else {
      // A transaction cannot block, so its reply is held back instead. On failure the client is disconnected, because no error can replace
      // that reply.
      const release = client.holdReplies();
      writeReply();
      targetBatch.callbacks.push((problem) => {
        if (problem === null) return release();
        server.log.warning(`A client is disconnected instead of getting its reply: ${problem}`);
        server.clients.dismiss(client, 'the group has not confirmed its change');
      });
    }
    if (!targetBatch.isOpen) this.onChange();
  }

  follow({ turn, outcome }: Instruction): void {
    if (outcome?.batch === this.number && this.batch?.isOpen === false) {
      this.finish(outcome.problem);
      this.batch = null;
      this.restartTimeout();
    }
    if (turn?.batch === this.number + 1 && this.batch === null) {
      const clients = this.resumeWaiting(turn.refusal);
      if (turn.refusal === null) this.open(clients);
      else this.number++;
    }
  }

  private resumeWaiting(refusal: string | null): Set<Client> {
    const clients = this.waiting;
    this.waiting = new Set();
    for (const client of clients) {
      if (refusal !== null) this.refused.set(client, refusal);
      client.skipsRunQueue = true;
      this.server.resumeLater(client);
    }
    return clients;
  }

  private open(admitted: Set<Client>): Batch {
    const batch: Batch = { admitted, assignments: new Map(), callbacks: [], isOpen: true };
    this.batch = batch;
    this.number++;
    this.restartTimeout();
    // Closes the batch after its commands have run. They run at the end of this event loop turn, which the server has scheduled earlier.
    this.server.platform.timers.endOfTurn(() => {
      batch.isOpen = false;
      admitted.clear();
      if (batch.assignments.size === 0) this.batch = null;
      this.onChange();
    });
    return batch;
  }

  private finish(problem: string | null): void {
    for (const finish of this.batch?.callbacks.splice(0) ?? []) finish(problem);
  }

  /** After the timeout waiting clients get an error. The results of a batch are kept until the member has fetched them. */
  private restartTimeout(): void {
    this.timeout?.cancel();
    this.timeout = this.server.platform.timers.after(CLIENT_WAIT_MS, () => {
      this.timeout = null;
      this.server.beginTurn();
      this.finish(NOT_CONFIRMED_ERROR);
      this.resumeWaiting(NOT_MADE_ERROR);
    });
  }
}
