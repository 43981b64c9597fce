/** The timeouts and intervals of a member. Each has one purpose. */

// Reconciliation and files

/** While the group is not healthy, a member retries its work this often. */
export const RECONCILE_RETRY_MS = 200;
/** The bounds of the interval between reconciliations without an event or a deadline (model/reconcile-scheduler.ts). */
export const MIN_RESYNC_MS = 1000;
export const MAX_RESYNC_MS = 10_000;
/** A read, a write or a command that has failed is repeated after this time. */
export const RETRY_MS = 1000;
/** Expensive work that fails again and again, such as a load or a backup, is tried at least this often. */
export const MAX_RETRY_DELAY_MS = 30_000;
/** A read error may be transient, so a file is considered corrupt only after the third attempt, which comes after this time. */
export const READ_ERROR_MS = 3 * RETRY_MS;
/** A server without clients does not notice a full or read-only disk, so the member tries a write this often. */
export const DISK_CHECK_MS = 5000;
/** A master with a failing disk tries a switchover this often. */
export const DISK_SWITCHOVER_RETRY_MS = 3000;

// Other members

export const HEARTBEAT_MS = 1000;
/** A proxy with a working master pings its members only this often, because there may be a thousand proxies. */
export const PROXY_HEARTBEAT_MS = 5000;
/** A sidecar that refuses the group is considered gone when it has not repeated its refusal for this time. */
export const SIDECAR_EXPIRY_MS = 2 * PROXY_HEARTBEAT_MS;
/**
 * A sidecar of another dataset withholds a group for which it arrives within this time after an empty founding, as when its machine boots
 * later. An older group keeps serving, because one forgotten sidecar must not stop it.
 */
export const NEW_GROUP_MS = 3_600_000;
/** The same for a sidecar that cannot log in. It is short, because anybody who reaches the port can claim to be one. */
export const UNVERIFIED_SIDECAR_MS = 10_000;
/** A proxy that has lost one of its members waits this long before it subscribes to all, so that it adds no load to a failover. */
export const RESUBSCRIBE_DELAY_MS = 1000;
/** Changes of a report that are not urgent are pushed at most this often. */
export const REPORT_BATCH_MS = 1000;
/** An idle connection to the peer port is closed after between one and two of these periods. */
export const PEER_IDLE_TIMEOUT_MS = 30_000;
export const RECONNECT_MS = 250;
/** Running members reach each other within this time, even if they have started simultaneously. */
export const PEER_ROUND_MS = 2 * RECONNECT_MS;
/** A member that has not responded for this time is considered absent. */
export const PEER_TIMEOUT_MS = 2000;
/** Within this time each member and proxy either learns of a change, or considers the member that made it absent. */
export const PROPAGATION_MS = HEARTBEAT_MS + PEER_TIMEOUT_MS;
/** This long after a process has exited, no report mentions it any more. */
export const REPORT_EXPIRY_MS = PROPAGATION_MS + PEER_TIMEOUT_MS;

// Failovers

/** The default of `--down-after`. It covers a server that is frozen or blocked. */
export const DEFAULT_DOWN_AFTER_MS = 3000;
/** The default of `--busy-timeout`. It equals the default of Sentinel's `down-after-milliseconds`. */
export const DEFAULT_BUSY_TIMEOUT_MS = 30_000;
/**
 * The master's member sends a machine heartbeat this often. A container's CPU quota can delay a heartbeat by 100 ms, which is not yet
 * considered late.
 */
export const MACHINE_HEARTBEAT_MS = 125;
/** The minimum time for which the master's machine may be silent. It covers one TCP retransmission of a heartbeat, after 200 ms. */
export const MIN_SILENCE_MS = 400;
/** After the adaptive timeout for a silent machine has been raised, it stays at that value for this time. */
export const SILENCE_LIMIT_HOLD_MS = 15 * 60_000;
/** The half-life with which the raised timeout for a silent machine then decays. */
export const SILENCE_HALF_LIFE_MS = 60_000;
/** An election or a switchover usually takes less than this time. */
export const ELECTION_MS = 1000;
/** The timeout of the read with which a master proves that it is still the leader. */
export const LEADERSHIP_CHECK_TIMEOUT_MS = 1000;
/** A failover completes within this time after `--down-after`, even on a busy machine. */
export const FAILOVER_MARGIN_MS = 5000;
/** An external replica is first probed this long after it was repointed. */
export const REPOINTED_PROBE_MS = 20;
/** A stuck master that cannot be replaced is killed after this time. */
export const STUCK_MASTER_TIMEOUT_MS = 15_000;

// Choosing a healthy master

/**
 * The delays from which a member is considered starved of CPU, slow on disk, distant, lossy (about 1 % of its packets), or to have a wrong
 * clock. Loaded machines, spinning disks and the zones of one region stay below them.
 */
export const HARMFUL_DELAYS_MS = { cpu: 20, disk: 300, distance: 20, link: 2, clock: 1000 } as const;
/** A master switches over when a replica has been clearly better for this time, which is longer than the window of any measurement. */
export const WEAK_MASTER_MS = 30_000;
/** A master whose data differ from those of the majority switches over after this time, in which `vedette verify` fetches the report. */
export const OUTVOTED_MASTER_MS = 500;
/** A weakness is reported when the measurements of the other members have had time to arrive. */
export const WEAKNESS_REPORT_DELAY_MS = PROPAGATION_MS;
/** If a former master shuts down within this time after a switchover, the shutdown caused the switchover, and not an operator's choice. */
export const PREDECESSOR_STOP_MS = 10_000;
/** A shard fails back to its preferred master after this time, which is longer than the gaps between the restarts of a rollout. */
export const FAILBACK_DELAY_MS = 10_000;
/**
 * A little more than the daily load cycle. If a new master stays healthy for this long, the master role did not cause the weakness of its
 * predecessor.
 */
export const LOAD_CYCLE_MS = 25 * 3_600_000;

// Links and clocks

/** The intervals between two probes of a link. `burst` applies after a probe has stalled. */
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
/** A probe without a response is repeated on a new connection this often. */
export const LINK_LATE_MS = 1000;
/** While proxies request detours, a member tests a new connection to the master at most this often. */
export const LINK_RECONNECT_MS = 5000;
export const LINK_PROBE_TIMEOUT_MS = 5000;
/** The sliding window of probes by which a link is evaluated. */
export const LINK_WINDOW_MS = 60_000;
/** A replica replaces the master when its links have been clearly better for this time, which lets all members report their links. */
export const UNRELIABLE_MASTER_MS = 3000;
/** Each further replica in the ranking waits this much longer before it tries to replace the master. */
export const TAKEOVER_STAGGER_MS = 250;
/** The dataset's clock is corrected when an offset has lasted this long, which spans at least two heartbeats of each member. */
export const CLOCK_CONFIRMATION_MS = 2500;
/**
 * At a cold start, members whose clocks differ by more than `CLOCK_DISPUTE_MS` wait for the absent members, for up to
 * `CLOCK_DISPUTE_WAIT_MS`.
 */
export const CLOCK_DISPUTE_MS = 15_000;
export const CLOCK_DISPUTE_WAIT_MS = 30_000;
/** A heartbeat with a longer round trip is too imprecise to measure the peer's clock offset. */
export const CLOCK_SAMPLE_LIMIT_MS = 500;

// Detours of proxies

/** A proxy tries other paths when its server has been late for this time. A dead master has a successor by then. */
export const DETOUR_DELAY_MS = 500;
export const DETOUR_PROBE_TIMEOUT_MS = 2000;
/** A proxy keeps its current path to a server unless that is this much slower than another path. The margin covers one retransmission. */
export const PATH_GRACE_MS = 300;
/** A proxy on a detour probes the direct path this often. */
export const DETOUR_RETURN_INTERVAL_MS = 3000;
/** A tunnel is reported after this time, because a mere probe would have closed it by then. */
export const DETOUR_REPORT_DELAY_MS = DETOUR_PROBE_TIMEOUT_MS + 500;
/** A sidecar without a master fails `/ready` after this time if it reaches no member that could announce a failover. */
export const ISOLATED_PROXY_MS = 2000;

// The server

/** A member retries reading the view of its starting or busy server this often. */
export const SERVER_RETRY_MS = 50;
/** The unexplained crashes of a server are counted over this window, and each of them delays the restart by one step. */
export const CRASH_WINDOW_MS = 60_000;
export const CRASH_BACKOFF_MS = 200;
/** A master is restarted to reclaim memory at most this often, because the problem may return when it becomes the master again. */
export const MEMORY_RESTART_GAP_MS = 5 * 60_000;
/** The progress of a load or a full resynchronization is logged this often. */
export const PROGRESS_LOG_MS = 5000;
/** One shard's AOF rewrite or full resynchronization delays those of the machine's other shards by at most this time. */
export const HEAVY_WORK_TURN_MS = 120_000;
/** A command stays in quarantine for at least this time. */
export const MIN_QUARANTINE_MS = 60_000;
/** The maximum time that a stopping server gets to switch over and to wait for its replicas. */
export const STOP_LIMIT_MS = 25_000;
/** The timeout of a member's commands to its local server. */
export const COMMAND_TIMEOUT_MS = 3000;
/** The server's watchdog reports the command that it is stuck in after at most this time, however long `--down-after` is. */
export const MAX_WATCHDOG_PERIOD_MS = 2000;
/**
 * A member checks this often whether its server is busy, because the master must learn of a busy replica within the 1.5 s for which a
 * replica may be silent.
 */
export const BUSY_CHECK_MS = 500;
/** After the busy timeout a script has this time to obey SCRIPT KILL, and the other servers to learn of its quarantine. */
export const KILL_GRACE_MS = 500;
/** How long a replaced master may stay stuck in a command. The result is useless, but a restart has to reload all data. */
export const REPLACED_STALL_MS = 5000;
/** How long a stuck server that does not block its group may continue, because its client may still get the result. */
export const MAX_STALL_MS = 60_000;

// Users and settings

/** A change of users or settings waits this long for its turn, and then for its confirmation. Clients often time out after five seconds. */
export const CHANGE_TIMEOUT_MS = 4500;
/** A rotation of the secret goes on without a member that has not applied a step in this time. */
export const SECRET_STEP_TIMEOUT_MS = 10_000;
/** The passwords of an unreachable member stay valid for this time, which covers a restart. */
export const PASSWORD_GRACE_MS = 10_000;
/** An unreachable member loses its position in the queue for changes of users and settings after this time. */
export const TURN_EXPIRY_MS = PROPAGATION_MS;
/** The tombstone of a deleted user is kept for at least this time, which covers clock skew. */
export const TOMBSTONE_MS = 3_600_000;

// The operator

/** A member restarts within this time, so it bounds the gap between two steps of a rollout. */
export const ROLLOUT_GAP_MS = 10_000;
/** A start, a rollout or an admin command normally ends within this time. After it the log warns. */
export const WARNING_DELAY_MS = 60_000;
/** A condition that ends within this time is not logged. */
export const LOG_DELAY_MS = PEER_ROUND_MS;
/** A member normally starts to repair itself within this time. After it the log warns. */
export const REPAIR_WARNING_DELAY_MS = 10_000;
/** A member that the others have removed waits this long for a rollout before it stops. */
export const REMOVED_STOP_DELAY_MS = 60_000;
/** With `--stop-wait`, a member that is not ready, or reaches no peer, waits this long before it stops. */
export const UNREADY_STOP_DELAY_MS = 15_000;
/** A Kubernetes Secret reaches all pods within this time. */
export const ROTATION_MS = 120_000;
/** The files of a removed server that may have the last copy of a write are kept for at least this time. */
export const SET_ASIDE_RETENTION_MS = 14 * 86_400_000;
/** The files of a removed server are deleted only when the group has been healthy for this time. */
export const SETTLED_GROUP_MS = 86_400_000;
/** A stall stays in the report for this time, because it may recur, and an operator needs time to investigate. */
export const STALL_RETENTION_MS = 15 * 60_000;
