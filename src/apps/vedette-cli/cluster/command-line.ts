/** Parses `--cluster <subcommand> <args>` and the `--cluster-...` options. */
import { pushAll } from '../../../base/platform/arrays.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { durationMs } from '../durations.js';
import { CliError } from '../errors.js';
import { leadingFraction, leadingInteger } from '../number-parsing.js';
import { isRedisUri, parseRedisUri } from '../uri.js';

export interface ClusterOptions {
  /** The number of replicas for each master. */
  replicas: number;
  masterId: string | null;
  addsReplica: boolean;
  from: string | null;
  to: string | null;
  /** 0 when the option is absent. */
  slots: number;
  alwaysYes: boolean;
  timeoutMs: number;
  /** Null when the option is absent. */
  keysPerMigrate: number | null;
  thresholdPercent: number;
  /** Each entry is `<node id>=<weight>`. */
  weights: string[];
  usesEmptyMasters: boolean;
  simulates: boolean;
  replaces: boolean;
  copies: boolean;
  fromUsername: string | null;
  fromPassword: string | null;
  promptsForFromPassword: boolean;
  searchMultipleOwners: boolean;
  fixesWithUnreachableMasters: boolean;
  onlyMasters: boolean;
  onlyReplicas: boolean;
}

type Flag = (options: ClusterOptions) => void;
type Setting = (options: ClusterOptions, value: string) => void;

const PREFIX = '--cluster';

const FLAGS: Readonly<Record<string, Flag>> = {
  '--cluster-slave': (options) => (options.addsReplica = true),
  '--cluster-yes': (options) => (options.alwaysYes = true),
  '--cluster-use-empty-masters': (options) => (options.usesEmptyMasters = true),
  '--cluster-simulate': (options) => (options.simulates = true),
  '--cluster-replace': (options) => (options.replaces = true),
  '--cluster-copy': (options) => (options.copies = true),
  '--cluster-from-askpass': (options) => (options.promptsForFromPassword = true),
  '--cluster-search-multiple-owners': (options) => (options.searchMultipleOwners = true),
  '--cluster-fix-with-unreachable-masters': (options) => (options.fixesWithUnreachableMasters = true),
  '--cluster-only-masters': (options) => (options.onlyMasters = true),
  '--cluster-only-replicas': (options) => (options.onlyReplicas = true),
};

const SETTINGS: Readonly<Record<string, Setting>> = {
  '--cluster-replicas': (options, value) => (options.replicas = leadingInteger(value)),
  '--cluster-master-id': (options, value) => (options.masterId = value),
  '--cluster-from': (options, value) => (options.from = value),
  '--cluster-to': (options, value) => (options.to = value),
  '--cluster-slots': (options, value) => (options.slots = leadingInteger(value)),
  '--cluster-timeout': (options, value) => (options.timeoutMs = durationMs(value) ?? leadingInteger(value)),
  '--cluster-pipeline': (options, value) => (options.keysPerMigrate = atLeastOne(value)),
  '--cluster-threshold': (options, value) => (options.thresholdPercent = leadingFraction(value)),
  '--cluster-from-user': (options, value) => (options.fromUsername = bytesFromText(value)),
  '--cluster-from-pass': (options, value) => (options.fromPassword = bytesFromText(value)),
};

export class ClusterCommandLine {
  /** Null when the cluster manager is not used. */
  subcommand: string | null = null;
  subcommandArgs: string[] = [];
  readonly options: ClusterOptions = {
    replicas: 0,
    masterId: null,
    addsReplica: false,
    from: null,
    to: null,
    slots: 0,
    alwaysYes: false,
    timeoutMs: 60_000,
    keysPerMigrate: null,
    thresholdPercent: 2,
    weights: [],
    usesEmptyMasters: false,
    simulates: false,
    replaces: false,
    copies: false,
    fromUsername: null,
    fromPassword: null,
    promptsForFromPassword: false,
    searchMultipleOwners: false,
    fixesWithUnreachableMasters: false,
    onlyMasters: false,
    onlyReplicas: false,
  };

  /**
   * Parses the cluster manager's arguments from position `index` on.
   * @returns the number of arguments consumed; 0 when the first one is not for the cluster manager
   * @throws CliError when an option has an invalid value
   */
  parseOption(args: readonly string[], index: number): number {
    const name = args[index]!;
    if (!name.startsWith('-')) return this.subcommand === null ? 0 : this.parseSubcommandArgs(args, index);
    if (!name.startsWith(PREFIX)) return 0;
    const next = args[index + 1];
    if (Object.hasOwn(FLAGS, name)) {
      FLAGS[name]!(this.options);
      return 1;
    }
    if (next === undefined) return 0;
    if (Object.hasOwn(SETTINGS, name)) {
      SETTINGS[name]!(this.options, next);
      return 2;
    }
    if (name === '--cluster-weight') return this.parseWeights(args, index);
    if (name !== PREFIX || this.subcommand !== null) return 0;
    this.subcommand = next;
    const subcommandArgs = argsFrom(args, index + 2);
    this.subcommandArgs = subcommandArgs;
    return 2 + subcommandArgs.length;
  }

  /** Replaces each node's URI with `host:port`. @param use receives the URI, to apply its other parts */
  replaceUris(use: (uri: string) => void): void {
    this.subcommandArgs = this.subcommandArgs.map((word, index) => {
      // The remaining arguments of `call` are a command, not URIs.
      if (!isRedisUri(word) || (this.subcommand === 'call' && index > 0)) return word;
      use(word);
      return addressIn(word);
    });
  }

  /** Replaces the URI of the source of `import`, which has its own login. Returns whether that URI requests TLS. */
  replaceSourceUri(): boolean {
    const { options } = this;
    if (options.from === null || !isRedisUri(options.from)) return false;
    const { username = null, password = null, hasTls = false } = parseRedisUri(options.from);
    options.from = addressIn(options.from);
    options.fromUsername ??= username;
    options.fromPassword ??= password;
    return hasTls;
  }

  /** The subcommand's arguments may follow its options. They must be contiguous, because a second run of arguments would be ignored. */
  private parseSubcommandArgs(args: readonly string[], index: number): number {
    if (this.subcommandArgs.length > 0) {
      throw new CliError(
        `Unexpected '${args[index]}': the words of --cluster ${this.subcommand} must be in one place`,
      );
    }
    this.subcommandArgs = argsFrom(args, index);
    return this.subcommandArgs.length;
  }

  private parseWeights(args: readonly string[], index: number): number {
    const subcommandArgs = argsFrom(args, index + 1);
    const end = subcommandArgs.findIndex((word) => !word.includes('='));
    const weights = end < 0 ? subcommandArgs : subcommandArgs.slice(0, end);
    pushAll(this.options.weights, weights);
    return 1 + weights.length;
  }
}

function addressIn(uri: string): string {
  const { host = '127.0.0.1', port = 6379 } = parseRedisUri(uri);
  return `${host}:${port}`;
}

/** The arguments up to the next option. */
function argsFrom(args: readonly string[], start: number): string[] {
  const end = args.findIndex((word, index) => index >= start && word.startsWith('-'));
  return args.slice(start, end < 0 ? args.length : end);
}

function atLeastOne(value: string): number {
  const count = leadingInteger(value);
  if (count < 1) throw new CliError(`--cluster-pipeline needs a number of keys, not '${value}'`);
  return count;
}
