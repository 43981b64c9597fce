/**
 * `--replicate-from`: before the formation, one member's server follows a running Redis or Valkey.
 *
 * At the operator's order the member takes over the source's users and settings. The source is made to refuse writes, and this server gets the last ones. Then it ends, and its files
 * become the data of the group.
 */
import { partsOf } from '../instance/administration/changes.js';
import { formatAddress } from '../client/address.js';
import { ClientConnection } from '../client/connection.js';
import { reasonOf } from '../client/errors.js';
import { infoFields, type InfoFields } from '../client/info.js';
import { ReplyError, type Reply } from '../client/reply.js';
import { textFromBytes } from '../base/resp/ascii.js';
import { memoryProblem } from '../operations/migration/checking/capacity.js';
import {
  accessOfSource,
  SOURCE_QUESTIONS,
  type SourceAccess,
} from '../operations/migration/source/access.js';
import {
  fence,
  formerSettingsOf,
  hasForeignFence,
  isFenced,
  unfence,
} from '../operations/migration/source/fence.js';
import { describeProblems, takeInventory, type Inventory } from '../operations/migration/source/inventory.js';
import { runProcedure, type Procedure } from '../operations/migration/source/procedure.js';
import { recordTakeOver, takeOverRecord } from '../operations/migration/take-over.js';
import type { MigrationRecord } from '../instance/migration/record.js';
import type { ServerAccess } from './access/server-access.js';
import type { ControllerContext } from './controllers/controller.js';
import { waiting, type Note } from './model/note-kinds.js';
import type { Source } from './model/settings.js';
import { serverLines } from './components/configuration.js';
import { ServerProcess } from './components/server-process.js';
import type { AdminCallback } from './peers/protocol.js';
import { CUTOVER_POLL_MS, CUTOVER_TIMEOUT_MS, SOURCE_TIMEOUT_MS } from './times.js';

type Done = (refusal: string | null) => void;

export class MoveIn {
  readonly server: ServerProcess;
  private isTakingOver = false;
  private hasChecked = false;
  /** Why the last check has ruled out a take-over. */
  private obstacle: string | null = null;

  constructor(
    private readonly context: ControllerContext,
    private readonly source: Source,
    private readonly access: ServerAccess,
  ) {
    this.server = new ServerProcess(context);
  }

  /** Starts the server if it does not run, and returns the note for the operator. */
  reconcile(): Note {
    const { server, context, source } = this;
    if (server.rest !== null && !this.isTakingOver)
      server.start(serverLines(context.configurationFacts(), { kind: 'follower', source }));
    const name = formatAddress(source.address);
    const info = server.view?.info;
    if (info?.get('master_link_status') === 'down' && info.get('master_sync_in_progress') === '0')
      return waiting(
        `Waiting for a link to ${name}.`,
        `If this persists, see the log of ${context.settings.self}.`,
      );
    if (!this.isCurrent) return { kind: 'information', text: `Copying the data of ${name}.` };
    if (!this.hasChecked) this.check(context.onChange, context.onChange);
    if (this.obstacle !== null)
      return { kind: 'problem', text: `Cannot cut over from ${name}.`, detail: this.obstacle };
    return {
      kind: 'information',
      text: `Following ${name}.`,
      detail: 'To cut over and form the group:',
      command: `vedette group take-over ${context.settings.self}`,
    };
  }

  /** @param fences false if the operator has stopped the writers, because the source does not allow CONFIG SET */
  takeOver(fences: boolean, done: AdminCallback): void {
    if (this.isTakingOver) return done('another cutover is in progress');
    if (!this.isCurrent) return done('the copy of the data is not complete yet');
    this.isTakingOver = true;
    const connection = this.connect();
    const finish: AdminCallback = (refusal, results) => {
      connection.close();
      this.isTakingOver = false;
      done(refusal, results);
    };
    const proceed = (inventory: Inventory, { assignments, remarks }: SourceAccess): void => {
      for (const remark of remarks) this.context.log.warning(remark);
      const record = takeOverRecord(this.context.machine.platform.random, inventory);
      const goOn = (): void =>
        fences
          ? this.fenceAndCatchUp(connection, inventory, record, finish)
          : this.catchUp(connection, record, finish);
      // An earlier attempt may have brought users that the source has deleted since.
      const { ledger } = this.context;
      const brought = new Map(assignments);
      const former = ledger.changes.all().list.filter(({ subject }) => !brought.has(subject));
      ledger.record([
        ...former.map(({ subject }) => ({ subject, words: null, overrides: [] })),
        ...assignments.map(([subject, words]) => ({ subject, words, overrides: [] })),
      ]);
      this.whenSaved(finish, goOn);
    };
    this.check(finish, (inventory) =>
      this.readAccess(connection, finish, (access) => proceed(inventory, access)),
    );
  }

  /** Tells what a take-over would bring along, and what it would leave behind. */
  inspect(onRefusal: Done, onRemarks: (remarks: readonly string[]) => void): void {
    const connection = this.connect();
    const refuse: Done = (refusal) => {
      connection.close();
      onRefusal(refusal);
    };
    const report = ({ assignments, remarks }: SourceAccess): void => {
      connection.close();
      const subjects = assignments.map(([subject]) => subject).join(', ');
      onRemarks(
        [...(subjects === '' ? [] : [`Users and settings to copy: ${subjects}.`]), ...remarks].map((text) =>
          textFromBytes(text),
        ),
      );
    };
    this.check(refuse, () => this.readAccess(connection, refuse, report));
  }

  stop(callback: () => void): void {
    this.server.stop(callback);
  }

  /** The server has all data, also in its log. */
  private get isCurrent(): boolean {
    const info = this.server.view?.info;
    const isRewriting =
      info?.get('aof_rewrite_in_progress') !== '0' || info.get('aof_rewrite_scheduled') !== '0';
    return info?.get('master_link_status') === 'up' && !isRewriting;
  }

  private connect(): ClientConnection {
    const { address, credentials, network } = this.source;
    const { timers } = this.context.machine.platform;
    return new ClientConnection(
      { timers, network },
      { address, ...credentials, callTimeoutMs: SOURCE_TIMEOUT_MS },
    );
  }

  private readAccess(
    connection: ClientConnection,
    onFailure: Done,
    then: (access: SourceAccess) => void,
  ): void {
    const replies: Reply[] = [];
    for (const question of SOURCE_QUESTIONS) {
      connection.ask(question, (error, reply) => {
        if (replies.push(reply) < SOURCE_QUESTIONS.length) return;
        if (error !== null) return onFailure(`the source does not answer: ${reasonOf(error)}`);
        this.sift(accessOfSource(replies, this.context.configurationFacts().passwordHashes), onFailure, then);
      });
    }
  }

  /** Leaves out what the server would refuse, and what the operator has put into `--config`. */
  private sift(
    { assignments, remarks }: SourceAccess,
    onFailure: Done,
    then: (access: SourceAccess) => void,
  ): void {
    const { link } = this.access;
    if (link === null) return onFailure('the server of this member does not run');
    link.check(assignments, (problems) => {
      if (!problems) return onFailure('the server of this member does not answer');
      const reasons = assignments.map(([subject], index) =>
        link.files?.some(([each]) => each === subject) === true
          ? `--config has that ${partsOf(subject).kind}`
          : problems[index],
      );
      const left = assignments.flatMap(([subject], index) =>
        reasons[index] === null ? [] : [`The source's ${subject} is not copied: ${reasons[index]}.`],
      );
      then({
        assignments: assignments.filter((_, index) => reasons[index] === null),
        remarks: [...remarks, ...left],
      });
    });
  }

  private whenSaved(onFailure: Done, then: () => void): void {
    const { clock, timers } = this.context.machine.platform;
    const endMs = clock.monotonicMs() + SOURCE_TIMEOUT_MS;
    const timer = timers.every(CUTOVER_POLL_MS, () => {
      const { isSaved } = this.context.ledger;
      if (!isSaved && clock.monotonicMs() < endMs) return;
      timer.cancel();
      if (isSaved) then();
      else onFailure('this member cannot save the users of the source');
    });
  }

  private run<Result>(procedure: Procedure<Result>, done: (result: Result) => void): void {
    const { credentials, network } = this.source;
    const platform = { timers: this.context.machine.platform.timers, network };
    runProcedure({ platform, credentials, timeoutMs: SOURCE_TIMEOUT_MS }, procedure, done);
  }

  private readOwnInfo(onFailure: Done, then: (info: InfoFields) => void): void {
    const connection = this.server.connect();
    const onReply = (error: Error | null, reply: Reply): void => {
      connection.close();
      if (error === null && typeof reply === 'string') then(infoFields(reply));
      else onFailure('the server of this member does not answer');
    };
    connection.ask(['INFO'], onReply, SOURCE_TIMEOUT_MS);
  }

  /** Checks that the group would have and keep all keys. Passes on the servers of the source, without this member's. */
  private check(onFailure: Done, then: (inventory: Inventory) => void): void {
    this.hasChecked = true;
    this.readOwnInfo(onFailure, (own) => {
      this.run(takeInventory([this.source.address]), (found) => {
        if (found.servers.length === 0)
          return onFailure(`the source does not answer: ${found.unreachable[0].reason}`);
        this.obstacle = shardingProblem(found) ?? memoryProblem(this.context.settings.self, own);
        if (this.obstacle !== null) return onFailure(this.obstacle);
        const servers = found.servers.filter(({ info }) => info.get('run_id') !== own.get('run_id'));
        // This member's server usually refuses the source's login.
        const ownIndex =
          servers.length < found.servers.length
            ? -1
            : found.unreachable.findIndex(({ address }) => String(address.port) === own.get('tcp_port'));
        const unreachable = found.unreachable.filter((_, index) => index !== ownIndex);
        then({ servers, unreachable, remarks: found.remarks });
      });
    });
  }

  private fenceAndCatchUp(
    connection: ClientConnection,
    { servers, unreachable }: Inventory,
    record: MigrationRecord,
    done: AdminCallback,
  ): void {
    const [master] = servers;
    const advice = 'Stop its writers yourself, and give --writers-stopped.';
    if (master.settings === null) return done(`the source refuses CONFIG GET. ${advice}`);
    if (hasForeignFence(master, {}))
      return done('`vedette migrate` has fenced the source, so its target may have later writes');
    this.run(fence(servers), (failures) => {
      const fenced = servers.filter((server) => !failures.some(({ address }) => address === server.address));
      const finish: Done = (refusal) => {
        if (refusal === null)
          return done(null, {
            remarks: fenceRemarks({ servers: fenced, unreachable: [...unreachable, ...failures] }),
          });
        const changed = fenced.filter((server) => !isFenced(server));
        this.run(unfence(changed, formerSettingsOf(servers)), (left) =>
          done(
            left.length === 0 ? refusal : `${refusal}, and ${describeProblems(left)} still refuses writes`,
          ),
        );
      };
      if (fenced.includes(master)) this.catchUp(connection, record, finish);
      else finish(`the source refuses CONFIG SET: ${failures[0].reason}. ${advice}`);
    });
  }

  private catchUp(connection: ClientConnection, record: MigrationRecord, done: Done): void {
    const { server, context } = this;
    const { clock, timers } = context.machine.platform;
    ask(connection, ['INFO', 'replication'], done, (reply) => {
      const info = infoFields(reply);
      if (info.get('role') !== 'master')
        return done('the source is not a master, so another server takes its writes');
      const endMs = clock.monotonicMs() + CUTOVER_TIMEOUT_MS;
      const timer = timers.every(CUTOVER_POLL_MS, () => {
        const own = server.view;
        const isSameHistory = own?.info.get('master_replid') === info.get('master_replid');
        const hasAll =
          this.isCurrent &&
          isSameHistory &&
          (own?.shared.offset ?? 0) >= Number(info.get('master_repl_offset'));
        if (!hasAll && clock.monotonicMs() < endMs) return server.renewView();
        timer.cancel();
        if (!hasAll) return done(`this member has not got the last writes in ${CUTOVER_TIMEOUT_MS} ms`);
        this.readOwnInfo(done, (ownInfo) => {
          const problem = memoryProblem(context.settings.self, ownInfo);
          if (problem !== null) return done(problem);
          recordTakeOver(server.connect(), record, SOURCE_TIMEOUT_MS, (failure) =>
            // After a failure the server starts again as a replica of the source.
            server.stop(() =>
              failure === null
                ? context.folder.save({ hasMovedIn: true }, () => done(null))
                : done(`this member cannot record the cutover: ${failure}`),
            ),
          );
        });
      });
    });
  }
}

function shardingProblem({ servers: [{ name, nodes }] }: Inventory): string | null {
  return nodes.some(({ flags, slots }) => slots.length > 0 && !flags.has('myself'))
    ? `${name} is one node of a cluster, and lacks the keys of the other shards. Start the members with empty directories and without --replicate-from, and use \`vedette migrate\`.`
    : null;
}

function fenceRemarks({ servers, unreachable }: Omit<Inventory, 'remarks'>): string[] {
  const names = servers.map(({ name }) => name).join(', ');
  const restart = servers[0].isServed
    ? ''
    : ' A restart removes the fence, so stop the old servers and any sentinels for good.';
  const warning = `Warning: ${describeProblems(unreachable)} could not be fenced, and would accept writes if a sentinel promoted it.`;
  return [
    `Fenced with min-replicas-to-write: ${names}.${restart}`,
    ...(unreachable.length > 0 ? [warning] : []),
  ];
}

function ask(
  connection: ClientConnection,
  command: readonly string[],
  onFailure: (problem: string) => void,
  onReply: (reply: Reply) => void,
): void {
  connection.ask(command, (error, reply) => {
    const failure = error ?? (reply instanceof ReplyError ? reply : null);
    if (failure === null) onReply(reply);
    else onFailure(`the source refuses ${command.slice(0, 2).join(' ')}: ${reasonOf(failure)}`);
  });
}
