/**
 * The lines of docs/reference/settings.md: one for each directive, error code, event and INFO field that Redis and Valkey lack. After a
 * change run `npm run docs`. A name that they have too belongs in stock-names.txt. A key may list several names.
 */

/** The errors and INFO fields that only Vedette's own processes read. The page omits them, as it does directives with `isInternal`. */
export const INTERNAL_NAMES: Partial<Record<NameKind, readonly string[]>> = {
  errors: ['OTHERGROUP', 'REMOVED', 'NOSESSION', 'NOMESSAGES', 'WRONGNODE'],
  fields: [
    'change_count',
    'durable_answers_needed',
    'durable_awaited_copies',
    'durable_copies',
    'durable_disk_problem',
    'durable_disk_slow',
    'durable_fsync_overdue',
    'durable_group',
    'durable_handicap',
    'durable_history_offset',
    'durable_history_term',
    'durable_is_joining',
    'durable_is_voter',
    'durable_isolated',
    'durable_list',
    'durable_master_lost',
    'durable_master_machine_silent',
    'durable_member',
    'durable_priority',
    'durable_recorded_acknowledgements',
    'durable_recovering',
    'durable_replicas',
    'durable_replicas_needed',
    'durable_replicas_waiting',
    'durable_replicas_without_mode',
    'durable_silent_members',
    'durable_term',
    'durable_voters',
    'durable_witnesses',
    'replicated_slots',
    'restore_request',
  ],
};

export type NameKind = keyof typeof LINES;

export const LINES = {
  directives: {
    'min-replicas-to-acknowledge':
      'replicas that must have a write before its reply; above 0 is [durable mode](../sentinel.md#durable-mode)',
    'min-replicas-acknowledge-timeout': 'milliseconds that a reply may wait for them',
    'durable-group-file': 'the file with the votes and the membership, in `dir`',
    'durable-election-timeout':
      'milliseconds of silence after which the servers elect a master by themselves; 0: never',
    'durable-down-when-refused':
      "with that timeout they elect immediately when the master's port refuses connections",
    'durable-preferred-zone': 'the zone for the master that they elect',
    'durable-lease': 'milliseconds for which a master answers reads without a round trip',
    'durable-peers': 'hosts and ports of the other servers of the group',
    'shutdown-hand-over': 'a durable master switches over before it shuts down',
    'data-loss-guards':
      'what Redis would destroy stays in the group, or in a file; `no` turns all [guards](guards.md#guards) off, also in `sentinel.conf`',
    'replica-refuse-empty-master': 'accepted without effect; `data-loss-guards` has replaced it',
    'aof-checksum':
      'each write has a [checksum](guards.md#repair-a-corrupt-aof), and an AOF that is corrupt or lacks synced writes is not served',
    'consistency-check-interval':
      'seconds between the [consistency checks](../troubleshooting.md#the-data-differ) of a durable group; 0: none; a day under `vedette serve`',
    'repl-backlog-follows-maxmemory':
      '`repl-backlog-size` is a sixteenth of `maxmemory`, up to 64 MB; `CONFIG SET` of that size switches this off',
    'repl-backlog-disk-size':
      'a replica gets up to this size of missed writes from the AOF, or up to the size of its base if that is larger; 0: none',
    'maxclients-exempt-users': 'users that can log in beyond `maxclients`, space-separated in one argument',
    'aof-resume-replication': 'resynchronize partially after loading the AOF',
    'cluster-down-when-refused':
      '[replace a master](guards.md#a-dead-master) whose port refuses connections, without the timeout',
    'cluster-election-delay': '`standard` waits before an election, as Redis does',
    'tls-expected-peer-name':
      'as in Redis 8.12: other servers need [one of these names](security.md#certificate-names) in their certificates',
    'cluster-bus-secrets':
      'comma-separated random secrets; the bus admits only nodes that [prove one of them](security.md#the-cluster-bus)',
    'cluster-bus-secrets-optional':
      'the bus also admits other nodes, while a running cluster gets its secrets',
    'cluster-forget-timeout': 'milliseconds until a failed node is forgotten; 0 is never',
    'cluster-preferred-zone': 'the zone for the next master',
    'cluster-replace-unwritable-master': 'replace a master that cannot write',
    'cluster-shard-elections':
      'a durable shard [elects its master by itself](../internals/failover.md#shard-elections), once all nodes have this setting',
    'session-max-reply-bytes': 'unconfirmed replies that one [session](proxy.md#each-command-once) keeps',
    'session-max-memory':
      'bytes for all sessions; disconnected ones are evicted first; 0 switches sessions off',
    'session-timeout':
      "seconds that a session outlives its connection; choose more than the proxy's `--max-wait`",
    'message-backlog-size':
      'bytes of recent [messages](proxy.md#each-message-once) that a durable server keeps while a proxy has subscribers; from 16384 to 256 MB',
    'reported-redis-version': 'the version that clients and scripts see',
    'rdb-version':
      '10 (Redis 7.0) or 11 (7.2): the [format](compatibility.md#which-format-is-written) of snapshots',
    'rdb-back-lengths':
      '`short` or `long`: the [form](compatibility.md#which-format-is-written) of stream elements of three rare lengths',
    'rdb-dialect': '`redis` or `valkey`: the format for data that need a later version',
  },
  sentinelSettings: {
    'down-when-refused': 'like `cluster-down-when-refused`',
    'forget-after-milliseconds': 'when lost replicas and sentinels are forgotten',
    'preferred-zone': 'the zone for the next master',
  },
  /** Whether the command has taken effect, and the cause. Codes of Redis are here if Vedette has a further cause for them. */
  errors: {
    NOREPLICAS: ['no', 'too few replicas of a durable master respond; try again later'],
    NOTLEADING: ['no', 'the server is not the master of its durable group; ask for the master again'],
    UNCONFIRMED: [
      'unknown',
      'the replicas did not confirm in time, and the connection closes; or the proxy [cannot learn the outcome](proxy.md#each-command-once)',
    ],
    OLDRELEASE: [
      'no',
      'a member, durable server, proxy or tool is more than one release apart from the receiver; the text explains how to upgrade',
    ],
    REFUSED: ['no', 'a member cannot execute a `vedette group` command'],
    WITHHELD: ['no', 'the group has started empty, and [waits for an operator](member.md#an-empty-group)'],
    MIGRATING: [
      'no',
      'the server is the target of a [migration](../moving.md) that is not cut over, or is rolled back. It refuses reads too',
    ],
    RESTORING: [
      'no',
      'the command needs keys of an [incomplete restore](../backups.md#an-interrupted-restore)',
    ],
    CONFLICT: [
      'no',
      'to `vedette migrate` or `vedette restore`: another client has changed the state of the target',
    ],
    UNAPPLIED: ['in part', 'to `vedette migrate`: a write of the batch has failed'],
    NOTSAFE: ['no', 'the promotion [could lose a write](../sentinel.md#durable-mode)'],
    MASTERDOWN: [
      'no',
      'proxy: no master accepted the command within `--max-wait`, or the waiting commands exceed a byte limit',
    ],
    TRYAGAIN: [
      'no',
      'proxy: the link broke, and the command, or the reply to a read, was too large to keep; a transaction gets `EXECABORT`',
    ],
    STALLED: [
      'no',
      'member: the same call, or two calls of the same script or command, recently [exceeded `--busy-timeout`](member.md#slow-commands); proxy: the server was lost while it ran the command; a transaction gets `EXECABORT`',
    ],
    INCOMPLETE: [
      'unknown',
      '`vedette serve`: a change of users or settings has not reached a majority, or not every shard',
    ],
    IDONTKNOW: ['no', 'port 26379 of a member that is cut off; ask another one'],
    PARTIAL: [
      'in part',
      'proxy of a cluster: a command for [several slots or nodes](proxy.md#what-is-not-atomic) has failed at some',
    ],
    CROSSSLOT: [
      'no, unless it says so',
      'proxy of a cluster: the command, or a call of its [script](proxy.md#scripts), needs several slots or shards',
    ],
    UNBLOCKED: [
      'no',
      'proxy: a blocked `XREAD` [could miss entries](proxy.md#the-state-of-a-connection) at the next server',
    ],
    READONLY: ['no', 'proxy: a write at the replica port'],
    DENIED: ['no', 'proxy: a remote client, while the server needs no password'],
  },
  events: {
    '+down-when-refused': 'the master is dead, and is suspected before its timeout',
    '-down-when-refused': 'the timeout applies, to stop a chain of failovers',
    '+empty-master': 'the master has restarted with less data than this server has',
    '-failover-refused': 'no failover begins; the reason follows `#`',
    '-slave -sentinel -master': 'a lost instance was forgotten',
    '+pfail +fail -fail': 'cluster: a node is suspected, has failed, or is back',
    '+election-delayed +elected -failover-abort': 'cluster: a replica waits, has won, or gives up',
    '-node': 'cluster: a lost node was forgotten',
  },
  fields: {
    vedette_version: "Vedette's version; `redis_version` names the compatible Redis",
    'certificate*': '`INFO tls`: use, expiry, file and subject of each certificate',
    tls_files_refused: '`INFO tls`: why changed files are not in use; absent if they are',
    'migration_*':
      'while a [migration](../moving.md) keeps the server closed: its `phase`, `source`, `failure`, `switching` (an unfinished cutover or rollback), `forwarding` and `proxy_problem`',
    'restore_incomplete restore_running restore_source restore_scope':
      'only with incomplete restores: their number; whether one is still running, its backup, and the options that select its keys',
    application_clients: "under `vedette serve`: the connected clients that are not the group's own",
    application_commands: 'the commands that such clients have sent',
    dataset_id: 'under `vedette serve`: the [identity of the dataset](member.md#the-identity-of-a-dataset)',
    dataset_branch: 'its branch, with the cause and the origin',
    dataset_histories: 'the replication ids whose writes it has, each with the offset at which they end',
    dataset_writes_end:
      'the id and the offset after the last acknowledged write; empty if no offset counts the writes',
    dataset_withheld: '1: the group has started empty, and waits for an operator',
    durable_survives_failure: '1 at a master: the group can tolerate the loss of any one server',
    consistency_outcome: 'of the last consistency check: `consistent`, `incomplete` or `inconsistent`',
    consistency_time_ms: 'the Unix time of its end',
    consistency_term: 'the term of its master',
    consistency_offset: 'the replication offset at its end',
    consistency_differing: 'the members whose data differ',
    consistency_has_majority: '1: most members agree',
    consistency_unanswered: 'the members that were not compared',
    durable_state:
      '`leading`; `standing` (a candidate); `not-leading` (a master that may not serve); `following`; `apart` (a replica without its link)',
    min_replicas_to_acknowledge: 'the setting',
    durable_is_member: '1: this server is a member, and has all that it has acknowledged',
    durable_counts: '1: it is in sync',
    durable_members: 'the servers that vote, including absent ones',
    durable_members_connected: 'the in-sync replicas that respond',
    durable_members_changing: '1: a server is joining or leaving',
    durable_wait:
      'why the server neither accepts writes nor follows: `election`, too few `votes`, missing `copies`, too few `masters` of a cluster or `replicas`, its own `disk` or `priority`, or `no-vote`',
    durable_wait_voters: 'the voters that it waits for, each `silent`, `replaced`, `outdated` or `returning`',
    durable_wait_needs_voters: '1: only `ACCEPT-LOSS` could continue without them',
    durable_refusal: 'why the last promotion was refused',
    durable_old_releases:
      'servers that were refused because they are more than one release apart from this one',
    repl_backlog_disk_histlen: 'the bytes of the stream that a replica can get from the AOF',
    repl_backlog_disk_kept_bytes: 'the size of the AOF files that stay only for absent replicas',
    repl_earlier_histories:
      'the replication ids before `master_replid2`, each with its end offset; absent without any',
    data_loss_guards: '`yes` while the [guards](guards.md#guards) are on; absent otherwise',
    empty_master:
      '`refused` while this replica keeps data that [its master has lost](guards.md#a-master-that-comes-back-empty), otherwise `none`',
    'resync_blocked resync_blocked_reason':
      '`lost-history` or `cannot-save` while a guard keeps this replica from synchronizing; and the reason',
    sentinel_duplicates: 'at a sentinel: the addresses of others that use its id; absent without any',
    'master_link_problem master_link_problem_reason':
      '`snapshot-refused` or `command-failed`, and the position and error',
    'master_sync_keys_perc master_sync_eta_seconds':
      'during a full resynchronization: the share of the keys that has arrived, and the estimated time remaining, or -1',
    'aof_next_rewrite_size aof_disk_free_bytes':
      'the size at which the AOF is rewritten at the latest, or 0; the free space on its disk',
    'rescued_files rescued_file*':
      'the number of [rescued files](guards.md#saved-files), and the `reason`, `format`, `bytes` and `path` of each of the first 50; absent without any',
    replica_dataset:
      '`lost`, `missing`, `partial` or `unsynchronised`: the replica has [no complete dataset](guards.md#a-replica-cannot-follow-its-master)',
    cluster_shard_elections:
      '1 while the shard [elects its master by itself](../internals/failover.md#shard-elections); otherwise absent',
    cluster_not_failing_over_reason: '`CLUSTER INFO`: why this replica does not take over',
    'sessions sessions_connected sessions_memory':
      '`INFO sessions`: all sessions, those with a connection, and their bytes',
    'sessions_*': 'counts of sessions: `opened`, `resumed`, `unknown`, `expired`, `evicted`',
    message_backlog_memory: '`INFO sessions`: bytes of the kept messages; 0 while no proxy has subscribers',
    sessions_dropped_replies: 'replies that were dropped at a limit',
    'shared_links shared_link_clients': 'the links that proxies share, and the clients on them',
  },
};
