/**
 * The gates that reject commands whose replies a master of a durable group could not get confirmed. They are registered only while they may
 * reject something (see command-gates.ts).
 *
 * Client libraries query the sentinels for the master only when they connect. So a master that may have been replaced closes the connection
 * after its error.
 */
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/command-gates.js';
import { revealsData } from '../../engine/server/clients/data-independent-replies.js';
import { NOREPLICAS, writesKeys } from '../role/role-command-gates.js';
import type { MemberOffsets } from './member-offsets.js';

const NOREPLICAS_TO_READ = 'NOREPLICAS Not enough replicas to confirm that this is still the master.';
const NOTLEADING = 'NOTLEADING This server cannot confirm that it is still the master of its group.';
export const BLOCKED_BY_DISK = 'NOTLEADING This server cannot lead its group while its disk does not work.';

const SUBSCRIPTIONS: ReadonlySet<string> = new Set(['subscribe', 'psubscribe', 'ssubscribe']);
/** Stock sentinels name their connections in this way too. */
const SENTINEL_NAME = /^sentinel-[0-9a-z]{8}-cmd$/i;

export interface GatedGroup {
  /** The master cannot reach enough members to acknowledge anything. */
  readonly isIsolated: boolean;
  /** The master is isolated, and the other members are enough to go on without it. */
  readonly requestsReplacement: boolean;
  /** The master may have been replaced, and its clients learn that only on a new connection. */
  readonly disconnectsClients: boolean;
}

/**
 * Only sentinels get an error for PING, because a health check that restarts the server would destroy a copy of the data just when the
 * group is short of copies.
 */
export function tooFewMembersGate(members: MemberOffsets, group: () => GatedGroup): Gate {
  return {
    rank: GateRank.NotEnoughReplicas,
    refusal: (client, command, request) => {
      const { isIsolated, requestsReplacement } = group();
      if (command.name === 'ping')
        return requestsReplacement && isSentinel(client) ? NOREPLICAS_TO_READ : null;
      if ((isIsolated || !members.canConfirmWrites) && writesKeys(client, command)) {
        return refuse(group(), client, command, NOREPLICAS);
      }
      if ((!isIsolated && members.canConfirmReads) || !revealsData(client, command, request)) return null;
      return refuse(group(), client, command, NOREPLICAS_TO_READ);
    },
  };
}

/**
 * The gate for a master that does not lead: only administrative commands are executed. PING is rejected, so that sentinels and clients see
 * a failed master.
 */
export function notLeadingGate(group: () => GatedGroup, text = NOTLEADING): Gate {
  return {
    rank: GateRank.NotLeading,
    refusal: (client, command, request) => {
      if (command.name === 'ping') return text;
      if (command.isAdmin || !revealsData(client, command, request)) return null;
      return refuse(group(), client, command, text);
    },
  };
}

function refuse({ disconnectsClients }: GatedGroup, client: Client, command: Command, text: string): string {
  if (!disconnectsClients || command.isAdmin || client.connection === null) return text;
  // A library that renews its subscriptions by itself does not expect an error, but tries again after a closed connection.
  if (SUBSCRIPTIONS.has(command.name)) client.close();
  else client.closeAfterReply = true;
  return text;
}

export function isSentinel({ name }: Client): boolean {
  return SENTINEL_NAME.test(name ?? '');
}
