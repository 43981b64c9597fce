/**
 * The identity of the dataset at a member's server (replication/dataset/identity.ts). The member stores the label, and sets it with the
 * directive `dataset-state`. The server adds its replication position, shows both in INFO, and forwards a restore's request for a new
 * branch to the member.
 */
import * as v from 'valibot';
import { hex, parseJson, type Shaped } from '../../base/platform/json-schemas.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/command-gates.js';
import { INFO_ORDER, type InfoWriter } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import { labelShape, originShape } from '../../replication/dataset/identity.js';
import { datasetFields } from '../../replication/dataset/info-fields.js';
import type { Replication } from '../../replication/replication.js';
import { isInternalClient } from './command-guards.js';
import { CLIENT_WAIT_MS } from './timeouts.js';

export const DATASET_DIRECTIVE = 'dataset-state';
const WITHHELD_ERROR = `WITHHELD This group has started empty, and may stand in for one with data. \`vedette status\` shows how to restore them, or to start empty.`;
const MAX_SHOWN_HISTORIES = 32;

const stateShape = v.object({
  label: labelShape,
  /** The group waits for an operator, and serves no data. */
  isWithheld: v.boolean(),
  /** The member's id, which the server writes into its snapshots. */
  memberId: hex,
});
export type DatasetDirective = Shaped<typeof stateShape>;

export const restoreRequestShape = v.object({ branch: hex, origin: v.nullable(originShape) });
export type RestoreRequest = Shaped<typeof restoreRequestShape>;

export class ManagedDatasetIdentity implements Gate {
  readonly rank = GateRank.Withheld;
  /** The parsed `dataset-state`; null while the directive is empty or invalid. */
  state: DatasetDirective | null = null;
  /** The restore clients that wait for their new branch. The member handles them one at a time. */
  private readonly requests = new Map<Client, RestoreRequest>();
  private readonly admitted = new WeakSet<Client>();

  constructor(
    private readonly server: Pick<Server, 'blocking' | 'commands' | 'config' | 'gates' | 'info'>,
    private readonly replication: Replication,
  ) {
    server.config.follow([DATASET_DIRECTIVE], () => this.readDirective());
    server.info.add(INFO_ORDER.dataset, {
      name: 'dataset',
      title: 'Dataset',
      isDefault: true,
      inAll: true,
      isPresent: () => this.state !== null,
      write: (info) => this.describe(info),
    });
    server.commands.registerUnlisted({
      name: 'dataset',
      summary: 'A command of `vedette restore`.',
      since: '7.2.0',
      group: 'server',
      arity: -2,
      flags: ['noscript', 'no_multi'],
      categories: ['write', 'dangerous'],
      handler: (client, request) =>
        request.isWord(1, 'admit') ? this.admit(client) : this.requestBranch(client, request),
    });
  }

  /** The JSON of the request that waits for the member; empty without one. */
  get restoreRequest(): string {
    for (const request of this.requests.values()) return JSON.stringify(request);
    return '';
  }

  /** Replies to the restores that wait for this branch, which a majority has now stored. */
  confirmBranch(branch: string): void {
    for (const [client, request] of this.requests) {
      if (request.branch !== branch) continue;
      client.reply.ok();
      this.server.blocking.release(client);
    }
  }

  /** Refuses data commands while the group is withheld. That includes PSYNC, which would empty an external replica. */
  refusal(client: Client, command: Command): string | null {
    if (isInternalClient(client) || this.admitted.has(client)) return null;
    if (command.name === 'psync' || command.name === 'sync') return WITHHELD_ERROR;
    const usesData = command.hasKeys || command.isWrite || command.isReadOnly;
    return usesData ? WITHHELD_ERROR : null;
  }

  private readDirective(): void {
    const { config, gates } = this.server;
    this.state = parseJson(config.values[DATASET_DIRECTIVE], stateShape);
    if (this.state?.isWithheld === true) gates.add(this);
    else gates.remove(this);
  }

  private describe(info: InfoWriter): void {
    const { state, replication } = this;
    if (state === null) return;
    const histories = replication.history.lineage.slice(0, MAX_SHOWN_HISTORIES);
    const fields = datasetFields(state.label, {
      histories,
      writesEnd: replication.writesEnd(histories.length),
    });
    info.field('dataset_id', fields.dataset_id);
    info.field('dataset_branch', fields.dataset_branch);
    info.field('dataset_histories', fields.dataset_histories);
    info.field('dataset_writes_end', fields.dataset_writes_end);
    info.field('dataset_withheld', state.isWithheld);
  }

  /** `DATASET ADMIT`: a restore checks its target before it starts a branch. */
  private admit(client: Client): void {
    this.admitted.add(client);
    client.reply.ok();
  }

  /** `DATASET RESTORE branch [origin-dataset origin-branch]` */
  private requestBranch(client: Client, command: Request): void {
    const [branch, dataset, originBranch] = command.texts(2);
    const request = { branch, origin: command.count <= 3 ? null : { dataset, branch: originBranch } };
    if (!command.isWord(1, 'restore') || command.count > 5 || !v.is(restoreRequestShape, request))
      return client.reply.error('ERR syntax error');
    if (this.state === null) return client.reply.error('ERR The member of this server keeps no branches');
    this.requests.set(client, request);
    this.server.blocking.block(
      client,
      CLIENT_WAIT_MS,
      () => client.reply.error('TRYAGAIN Most members have not stored the branch'),
      () => void this.requests.delete(client),
    );
  }
}
