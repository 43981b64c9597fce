/**
 * Watches a client that replays writes which were executed before: those of a master's stream, or those of an AOF. With
 * `propagation-error-behavior stop` the first command that fails ends the replay, because its write would be missing.
 */
import type { Database } from '../../../data/keyspace/database.js';
import type { Client } from '../clients/client.js';
import type { Command } from './command.js';

/** The errors of a well-formed command that meets other data than it expects. */
const DATA_ERROR = new RegExp(
  '^(WRONGTYPE|NOGROUP|BUSYGROUP|BUSYKEY|INVALIDOBJ) |^ERR (no such key|index out of range|hash value is not|' +
    'increment or decrement would overflow|increment would produce|resulting score is not|One or more scores|' +
    'The ID specified in X|The entries_added specified|The stream has exhausted|The XGROUP subcommand requires|' +
    'Library not found|(Library|Function) .* already exists)',
);
/** For these commands the error about a number is about the stored value. For others it is about an argument. */
const COUNTERS: ReadonlySet<string> = new Set(['incr', 'decr', 'incrby', 'decrby', 'incrbyfloat']);
const NOT_A_NUMBER = /^ERR value is not (an integer|a valid float)/;
/** These commands of a stream carry no write. */
const LINK_COMMANDS: ReadonlySet<string> = new Set(['ping', 'replconf']);
const SCRIPT_COMMANDS: ReadonlySet<string> = new Set(['eval', 'evalsha', 'fcall']);

export interface ReplayError {
  /** `<unknown>` if this server has no such command. In that case the error text has the name. */
  readonly commandName: string;
  readonly text: string;
}

export interface ReplayOwner {
  /** Whether the dataset may rightly differ from the one on which the commands were first executed. */
  mayDiffer(): boolean;
  /** Called for each error that is worth a line in the log, also if the replay continues. */
  onError(error: ReplayError): void;
}

export class ReplayErrorMonitor {
  /** The error that ends the replay. The rest of its transaction is not executed, and nothing of its unit is propagated. */
  failure: ReplayError | null = null;
  private dirtyAtBegin = 0;
  private databaseAtBegin: Database;

  constructor(
    private readonly client: Client,
    private readonly owner: ReplayOwner,
  ) {
    this.databaseAtBegin = client.database;
    client.replay = this;
  }

  /** Called before each command that the client reads. */
  beginCommand(): void {
    this.dirtyAtBegin = this.client.server.keyspace.dirty;
    this.databaseAtBegin = this.client.database;
  }

  /** Whether the last command has changed the dataset. A transaction or a script may do so before it fails. */
  get hasChangedData(): boolean {
    return this.client.server.keyspace.dirty !== this.dirtyAtBegin;
  }

  /** Undoes a SELECT of a transaction that has failed. */
  restoreDatabase(): void {
    this.client.database = this.databaseAtBegin;
  }

  /** Called when a command of the client has failed or was refused. */
  recordError(command: Command | null, text: string): void {
    const name = command?.fullName ?? '<unknown>';
    // Masters before Redis 7.0 pass on a script that has written and then failed. It fails here in the same way.
    const isExpected =
      LINK_COMMANDS.has(name) ||
      (SCRIPT_COMMANDS.has(name) && (this.hasChangedData || DATA_ERROR.test(text))) ||
      (isDataError(name, text) && this.owner.mayDiffer());
    // The writes after a refused SELECT would change database 0, so no setting lets the replay continue.
    if (name === 'select' && this.client.isSelectRefused) {
      return this.report(
        { commandName: name, text: `${text} (a cluster of this server has only database 0)` },
        true,
      );
    }
    this.report({ commandName: name, text }, this.stops && !isExpected);
  }

  /** Called when a command of the client's script has failed or was refused. The script may catch the error. */
  recordScriptError(command: Command | null, text: string): void {
    const name = command?.fullName ?? '<unknown>';
    if (this.stops && !isDataError(name, text)) this.report({ commandName: name, text }, true);
  }

  private get stops(): boolean {
    return this.client.server.config.values['propagation-error-behavior'] === 'stop';
  }

  private report(error: ReplayError, endsReplay: boolean): void {
    if (this.failure !== null) return;
    if (endsReplay) this.failure = error;
    this.client.server.statistics.unexpectedErrorReplies++;
    this.owner.onError(error);
  }
}

function isDataError(commandName: string, text: string): boolean {
  return DATA_ERROR.test(text) || (COUNTERS.has(commandName) && NOT_A_NUMBER.test(text));
}
