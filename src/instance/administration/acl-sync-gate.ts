/**
 * A server's *access gate* is closed while the server may lack a change of users or settings that its group has acknowledged: after its
 * start, after its promotion, and as a replica that was cut off. Commands that depend on users and settings wait until its member has
 * queried the other members.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { Request } from '../../base/resp/request.js';
import { DEFAULT_USER } from '../../engine/server/acl/acl.js';
import type { Client } from '../../engine/server/clients/client.js';
import { revealsData } from '../../engine/server/clients/data-independent-replies.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import type { Server } from '../../engine/server/server.js';
import { isInternalClient } from './command-guards.js';
import { INTERNAL_USER_PREFIX } from './member-protocol.js';
import { CLIENT_WAIT_MS } from './timeouts.js';

type ServerParts = Pick<
  Server,
  'clientCloseListeners' | 'clients' | 'closeListeners' | 'platform' | 'resumeLater' | 'role'
>;

const LOADING_ERROR = 'LOADING This member has not got the users and settings of its group yet';

export class AclSyncGate {
  /** The id of the gate's current closure; 0 while the gate is open. */
  closureId = 0;
  private closureCount = 0;
  private isPromoted = false;
  /** While this timer runs, commands wait for the gate. Afterwards they get an error immediately. */
  private holdTimer: Timer | null = null;
  private readonly waiting = new Set<Client>();

  constructor(
    private readonly server: ServerParts,
    private readonly onChange: () => void,
  ) {
    server.clientCloseListeners.push((client) => this.waiting.delete(client));
    server.closeListeners.push(() => this.holdTimer?.cancel());
  }

  close(cause: 'start' | 'promotion' | 'absence'): void {
    if (cause === 'absence' && this.closureId !== 0) return;
    this.closureId = ++this.closureCount;
    this.isPromoted = cause === 'promotion';
    this.holdTimer?.cancel();
    this.holdTimer = this.server.platform.timers.after(CLIENT_WAIT_MS, () => {
      this.dismissListeners();
      this.release();
    });
    this.onChange();
  }

  open(closureId: number): void {
    if (closureId !== this.closureId) return;
    this.closureId = 0;
    this.release();
  }

  /** As `AdministrationPort.intercept`, for a client that is not a member's component. */
  intercept(client: Client, command: Command, request: Request): string | boolean {
    if (client.transaction !== null && command.isQueued) return false;
    // The user default may still run commands that reveal no data, because `vedette status` must be able to query the servers of a broken
    // group.
    const needsOpenGate =
      (loginIn(command, request) ?? client.user.name) !== 'default' ||
      (this.server.role === 'master' && revealsData(client, command, request));
    if (loginIn(command, request)?.startsWith(INTERNAL_USER_PREFIX) === true) return false;
    if (this.holdTimer === null) return needsOpenGate && LOADING_ERROR;
    if (!needsOpenGate && !(this.isPromoted && command.isAdmin && command.parent !== null)) return false;
    client.postponed = request.keep();
    this.waiting.add(client);
    return true;
  }

  /**
   * Disconnects the clients that receive data without sending commands, because no error would reach them, and the group may have revoked
   * their users.
   */
  private dismissListeners(): void {
    const { clients } = this.server;
    for (const client of [...clients.all()]) {
      const { kind, isMonitor, tracking, blocked, user } = client;
      const isListener =
        kind === 'pubsub' || kind === 'replica' || isMonitor || tracking !== null || blocked !== null;
      if (isListener && user.name !== DEFAULT_USER && !isInternalClient(client))
        clients.dismiss(client, 'this member cannot tell whether its user is still valid');
    }
  }

  private release(): void {
    this.holdTimer?.cancel();
    this.holdTimer = null;
    for (const client of this.waiting) this.server.resumeLater(client);
    this.waiting.clear();
  }
}

/** The user as which a command logs in; null for other commands. */
function loginIn({ name }: Command, request: Request): string | null {
  if (name === 'auth') return request.count > 2 ? request.text(1) : 'default';
  for (let i = 2; name === 'hello' && i < request.count - 1; i++)
    if (request.isWord(i, 'auth')) return request.text(i + 1);
  return null;
}
