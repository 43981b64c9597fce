/** The timeouts and intervals of a member. Each has one purpose. */

// The member's own work

/** While the group is not healthy, a member retries its work this often. */
export const RECONCILE_RETRY_MS = 200;
/** The bounds of the interval between reconciliations without an event or a deadline (model/schedule.ts). */
export const MIN_RESYNC_MS = 1000;
export const MAX_RESYNC_MS = 10_000;
/** A read, a write or a command that has failed is repeated after this time. */
export const RETRY_MS = 1000;
/** Expensive work that fails again and again, such as a load or a backup, is tried at least this often. */
export const LONGEST_RETRY_MS = 30_000;
/** A read may fail only once. A file counts as damaged after the third try, which comes after this time. */
export const READ_ERROR_MS = 3 * RETRY_MS;
/** A server without clients does not notice a full or read-only disk, so the member tries a write this often. */
export const DISK_CHECK_MS = 5000;
/** A master with a failing disk tries a switchover this often. */
export const DISK_SWITCHOVER_RETRY_MS = 3000;

// Other members

/** Members hear of each other at least this often. */
export const HEARTBEAT_MS = 1000;
/** A proxy with a working master pings its members only this often, because there may be a thousand proxies. */
export const PROXY_HEARTBEAT_MS = 5000;
/** A sidecar that refuses the group, and has not said so for this time, has gone. */
export const SIDECAR_EXPIRY_MS = 2 * PROXY_HEARTBEAT_MS;
/** A proxy that has lost one of its members waits this long before it subscribes to all, so that it adds no load to a failover. */
export const RESUBSCRIBE_DELAY_MS = 1000;
/** Changes of a report that are not urgent are pushed at most this often. */
export const REPORT_BATCH_MS = 1000;
/** A connection to the peer port that sends nothing is closed after one to two of these periods. */
export const PEER_IDLE_TIMEOUT_MS = 30_000;
/** An absent member is asked this often. */
export const RECONNECT_MS = 250;
/** Members that run have reached each other after this time, also if they have started together. */
export const ROUND_MS = 2 * RECONNECT_MS;
/** A member that has not answered for this time is absent. */
export const PEER_TIMEOUT_MS = 2000;
/** After this time each member and proxy has heard of a change, or takes its source for absent. */
export const PROPAGATION_MS = HEARTBEAT_MS + PEER_TIMEOUT_MS;
/** After this time no report tells of a run that has ended. */
export const REPORT_EXPIRY_MS = PROPAGATION_MS + PEER_TIMEOUT_MS;

// Failovers

/** The default of `--down-after`. It covers a server that is frozen or blocked. */
export const DEFAULT_DOWN_AFTER_MS = 3000;
/** The default of `--busy-timeout`, which is that of Sentinel's `down-after-milliseconds`. */
export const DEFAULT_BUSY_TIMEOUT_MS = 30_000;
/** The master's member sends a machine heartbeat this often. A container's quota can delay one by 100 ms, which does not make it late. */
export const MACHINE_HEARTBEAT_MS = 125;
/** The master's machine may be silent for this time at least. It covers a heartbeat whose packet is sent again after 200 ms. */
export const LEAST_SILENCE_MS = 400;
/** A silence limit that has been raised holds for this time. */
export const SILENCE_MEMORY_MS = 15 * 60_000;
/** A silence limit that has been raised halves in this time. */
export const SILENCE_HALF_LIFE_MS = 60_000;
/** An election or a switchover usually takes less than this time. */
export const ELECTION_MS = 1000;
/** A master has this time to prove by a read that it still leads. */
export const LEAD_PROOF_TIMEOUT_MS = 1000;
/** A failover has ended this long after the timeout, also on a busy machine. */
export const FAILOVER_MARGIN_MS = 5000;
/** An external replica is first probed this long after it was repointed. */
export const REPOINTED_PROBE_MS = 20;
/** A stuck master that cannot be replaced is killed after this time. */
export const STUCK_MASTER_TIMEOUT_MS = 15_000;

// A good master

/**
 * From these delays on a member is starved, has a slow disk, is distant, loses about 1 % of its packets, or has a wrong clock.
 * Loaded machines, disks with platters and the zones of a region stay below.
 */
export const HARMFUL_DELAYS_MS = { cpu: 20, disk: 300, distance: 20, link: 2, clock: 1000 } as const;
/** A master hands over when a replica has been clearly better for this time. It is longer than the window of each measurement. */
export const WEAK_MASTER_MS = 30_000;
/** A master whose data differ from those of the majority switches over after this time, in which `vedette verify` fetches the report. */
export const OUTVOTED_MASTER_MS = 500;
/** A weakness is reported when the measurements of the other members have had time to arrive. */
export const WEAKNESS_NOTE_DELAY_MS = PROPAGATION_MS;
/** A former master that stops within this time has switched over for its shutdown, and not for an operator. */
export const PREDECESSOR_STOP_MS = 10_000;
/** A preferred master takes its shard back after this time, which is longer than the gaps of a rollout. */
export const FAILBACK_DELAY_MS = 10_000;
/** Load repeats daily. A master that stays sound for so long shows that the role has not caused the weakness of its predecessor. */
export const LOAD_CYCLE_MS = 25 * 3_600_000;

// Links and clocks

/** The pauses between two probes of a link. A burst follows a stall. */
export const LINK_PROBE_INTERVALS_MS = {
  burst: 50,
  master: 125,
  replica: 500,
  idleMaster: 10_000,
  idleReplica: 20_000,
} as const;
export const LINK_BURST_MS = 10_000;
/** The shortest time between two padded probes in a burst. */
export const LINK_PADDING_INTERVAL_MS = 240;
/** A probe has stalled if it takes this much longer than usual. A CPU quota adds up to 100 ms, and a retransmission at least 200. */
export const LINK_STALL_MS = 160;
/** An unanswered probe is repeated on a new connection this often. */
export const LINK_LATE_MS = 1000;
/** While proxies ask for detours, a member tries a new connection to the master at most this often. */
export const LINK_RECONNECT_MS = 5000;
export const LINK_PROBE_TIMEOUT_MS = 5000;
/** A link is judged by its probes of this period. */
export const LINK_WINDOW_MS = 60_000;
/** A replica takes over when its links have been clearly better for this time, in which all members have reported theirs. */
export const UNRELIABLE_MASTER_MS = 3000;
/** The next replica in the ranking tries this much later. */
export const TAKEOVER_STAGGER_MS = 250;
/** The dataset's clock is corrected when at least two heartbeats of each member have asked for that. */
export const CLOCK_CONFIRMATION_MS = 2500;
/** At a cold start, members whose clocks differ by more than the first time wait for the absent ones, up to the second. */
export const CLOCK_DISPUTE_MS = 15_000;
export const CLOCK_DISPUTE_WAIT_MS = 30_000;
/** A slower heartbeat says too little about the other clock. */
export const CLOCK_SAMPLE_LIMIT_MS = 500;

// The paths of proxies

/** A proxy tries other paths when its server has been late for this time. A dead master has a successor by then. */
export const DETOUR_DELAY_MS = 500;
export const DETOUR_PROBE_TIMEOUT_MS = 2000;
/** The present path may be this much slower than another one, which covers one retransmission. */
export const PATH_GRACE_MS = 300;
/** A proxy on a detour probes the direct path this often. */
export const DETOUR_RETURN_INTERVAL_MS = 3000;
/** A tunnel that lasts this long is no probe. */
export const DETOUR_NOTE_DELAY_MS = DETOUR_PROBE_TIMEOUT_MS + 500;
/** A sidecar without a master fails `/ready` after this time if no member can tell it of a failover. */
export const ISOLATED_PROXY_MS = 2000;

// The server

/** A server that is starting or busy cannot tell its view, so its member tries this often. */
export const SERVER_RETRY_MS = 50;
/** The unexplained crashes of a server are counted over this window, and each of them delays the restart by one step. */
export const CRASH_WINDOW_MS = 60_000;
export const CRASH_BACKOFF_MS = 200;
/** A master is restarted for its memory at most this often, because the cause may come back with the role. */
export const MEMORY_RESTART_GAP_MS = 5 * 60_000;
/** The progress of a load or a full resynchronization is logged this often. */
export const PROGRESS_LOG_MS = 5000;
/** A rewrite or a full resynchronization holds up those of the machine's other shards for at most this time. */
export const HEAVY_WORK_TURN_MS = 120_000;
/** A command stays in quarantine for at least this time. */
export const MIN_QUARANTINE_MS = 60_000;
/** A server needs this time at most to hand over and to wait for its replicas. */
export const STOP_LIMIT_MS = 25_000;
/** The member's own server answers a command within this time. */
export const COMMAND_TIMEOUT_MS = 3000;
/** The server names a command that it is stuck in after this time, however long the timeout is. */
export const LONGEST_WATCHDOG_PERIOD_MS = 2000;
/** A member checks this often whether its server is busy. The master must know within the 1.5 s for which a replica may be silent. */
export const BUSY_CHECK_MS = 500;
/** After the busy timeout a script has this time to obey SCRIPT KILL, and the other servers to learn of its quarantine. */
export const KILL_GRACE_MS = 500;
/** The command of a replaced master is of no use. It gets this time all the same, because a restart has to load all data. */
export const REPLACED_STALL_MS = 5000;
/** A stuck server that stops no group gets this time, because its client may still get the result. */
export const LONGEST_STALL_MS = 60_000;

// Users and settings

/** A change waits this long for its turn, and then for its confirmation. Clients often give up after five seconds. */
export const CHANGE_TIMEOUT_MS = 4500;
/** A rotation of the secret goes on without a member that has not applied a step in this time. */
export const SECRET_STEP_TIMEOUT_MS = 10_000;
/** The passwords of a silent member stay valid for the time of a restart. */
export const PASSWORD_GRACE_MS = 10_000;
/** The server of a member of protocol version 6 stays on the cluster bus for this time while that member hangs. */
export const UNPROVEN_NODE_GRACE_MS = 30_000;
/** A silent member loses its place in the queue of changes after this time. */
export const TURN_EXPIRY_MS = PROPAGATION_MS;
/** A deleted user is remembered for this time at least, which covers the differences between clocks. */
export const TOMBSTONE_MS = 3_600_000;

// The operator

/** A member restarts within this time. So a rollout has no longer gap. */
export const ROLLOUT_GAP_MS = 10_000;
/** A start, a rollout or an admin command normally ends within this time. After it the log warns. */
export const WARNING_DELAY_MS = 60_000;
/** A condition that ends within this time is not logged. */
export const LOG_DELAY_MS = ROUND_MS;
/** A member normally begins its own repair within this time. */
export const REPAIR_WARNING_DELAY_MS = 10_000;
/** A member that the others have removed waits this long for a rollout before it stops. */
export const REMOVED_STOP_DELAY_MS = 60_000;
/** A member that is not ready, or hears no other one, waits this long before it stops. */
export const UNREADY_STOP_DELAY_MS = 15_000;
/** A Kubernetes Secret reaches all pods within this time. */
export const ROTATION_MS = 120_000;
/** The files of a removed server that may have the last copy of a write are kept for at least this time. */
export const SET_ASIDE_RETENTION_MS = 14 * 86_400_000;
/** They are deleted only when the group has been healthy for this time. */
export const SETTLED_GROUP_MS = 86_400_000;
/** A stall is remembered for this time, because it may come again, and an operator needs time to look. */
export const STALL_MEMORY_MS = 15 * 60_000;
