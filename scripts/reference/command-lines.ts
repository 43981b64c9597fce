/** What docs/reference/commands.md says beyond the executables' own help. After a change run `npm run docs`. */

/** Options that several commands have are listed once. Each set is taken from one command, from its first to its last flag. */
export const SHARED_OPTIONS = {
  'Address options': ['vedette status', '-h', '-u'],
  'Topology options': ['vedette status', '--sentinel', '--timeout'],
  'Login options': ['vedette status', '--user', '--sentinel-password-file'],
  'TLS options': ['vedette status', '--tls', '--insecure'],
  'HTTP options': ['vedette proxy', '--http-bind', '--http-host'],
  'TLS listener options': ['vedette proxy', '--listen-cert', '--listen-cacert'],
  'Local topology options': ['vedette up cluster', '--proxy-port', '--watch-port'],
};

/** The page gives the meaning of each option of these commands. Of the others it gives the names and defaults, and `--help` the rest. */
export const DESCRIBED_COMMANDS = ['vedette serve', 'vedette proxy', 'vedette backup', 'vedette restore'];

/** The page that explains a command. */
export const PAGES: Readonly<Record<string, string>> = {
  'vedette serve': '[Deploy](../production.md)',
  'vedette group': '[Operate](../operating.md)',
  'vedette control': '[Library and control](library.md#control)',
  'vedette proxy': '[The proxy](proxy.md)',
  'vedette status': '[Monitor](../monitoring.md)',
  'vedette backup': '[Back up](../backups.md)',
  'vedette migrate': '[Migrate](../moving.md)',
  'vedette compare': '[Test your application](../testing.md#test-a-service)',
};

/** What a command's help does not say. */
export const NOTES: Readonly<Record<string, string>> = {
  'vedette proxy': 'The options without an explanation are those of [`vedette serve`](#vedette-serve).',
  'vedette up':
    'It runs until SIGINT or SIGTERM, and no server outlives it. The key `k` kills a master, `p` pauses it, `r` revives all, `s` shows them, and `q` stops. `up serve` has no password, and its clients use a proxy at 6378.',
  'vedette-server': 'It takes a `redis.conf`, and any directive as an option.',
  'vedette-sentinel': 'It takes a writable `sentinel.conf`, and any directive as an option.',
  'vedette-cli':
    'It has the options, output and exit statuses of `redis-cli`, without the Lua debugger. `-t` limits each wait for a reply, after which the command may still have run. ' +
    'Use `--quoted-input` or `-x` for bytes that are not UTF-8, and put `--` before an argument `--env-file`, which Node would take.',
  'vedette-check-rdb': 'It checks a snapshot.',
  'vedette-check-aof': 'It checks or repairs an AOF.',
};

/** The exit statuses that are neither the usual ones nor in the command's help. */
export const EXIT_STATUSES: Readonly<Record<string, string>> = {
  'vedette up': 'with `--exec`, that of the command',
  'vedette backup': '1 also if the backup was taken during an incomplete restore',
  'vedette backups': '1 also if `--verify` finds a problem',
  'vedette migrate verify': '2 if the data differ, unlike `vedette verify`',
  'vedette compare': '2 if a cell of the scorecard fails, 1 if one has no result, 130 after Ctrl-C',
  'vedette-cli': '1 without a reply, and with `-e` or `--pipe` also after an error reply',
  'vedette-check-rdb': '1 if the file is corrupt, or has data that Vedette cannot load',
  'vedette-check-aof': '1 if a file is corrupt. Only the server knows whether it has each command',
};

/** The arguments that make each other executable print its help. */
export const OTHER_EXECUTABLES = {
  'vedette-server': [['--help']],
  'vedette-sentinel': [['--help']],
  'vedette-cli': [['--help'], ['--cluster', 'help']],
  'vedette-check-rdb': [['--help']],
  'vedette-check-aof': [['--help']],
};

/** The variables that no help names. A key may list several. */
export const VARIABLES = {
  VEDETTE_MEMBERS_FILE:
    'the default list of members for all commands; it takes precedence over `VEDETTE_MEMBERS`',
  'REDISCLI_HISTFILE REDISCLI_RCFILE':
    'the history and the preferences of the `vedette-cli` prompt (`~/.vedette_cli_history`, `~/.redisclirc`)',
  VEDETTE_WAIT_LIMIT_MS: "raises the default timeout of the library's starts and waits",
  'AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_PROFILE':
    'credentials for [S3](../backups.md#s3); the default is the role of the pod, task or instance',
  AWS_EC2_METADATA_DISABLED: '`true`: never ask the metadata address for credentials',
  AWS_REGION: "the region; the default is the profile's, or `us-east-1`",
  AWS_ENDPOINT_URL:
    'another provider of S3. The bucket goes into the path, or into the host name if the provider refuses that',
  AWS_CA_BUNDLE: "the CA certificates to trust for S3, instead of the system's",
  'HTTPS_PROXY NO_PROXY': 'an HTTPS proxy for S3, and the hosts that bypass it',
  VEDETTE_S3_KMS_KEY:
    'the KMS key for server-side encryption. Without it, a denied upload is retried with `AES256`, and then with `aws:kms`',
};

/** Names in the source that users do not set: constants, and variables that Vedette passes to its own processes. */
export const INTERNAL_NAMES = [
  'VEDETTE_VERSION',
  'VEDETTE_MASTER_SETTINGS',
  'VEDETTE_OBSERVER_PASSWORD',
  'VEDETTE_RELAYED_FROM',
  'VEDETTE_STARTER_ARGUMENTS',
  'VEDETTE_STARTER_CHANNEL',
];
