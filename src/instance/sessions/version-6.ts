/**
 * A proxy of 0.6.0 asks for the previous version of sessions and of frames before the current one, and uses neither. It needs `OK` for both.
 *
 * Delete this file in 0.8.0, together with two announcements that only 0.6.0 reads: `capa shared-marks` (replication/replica/handshake.ts)
 * and `durable_keeps_messages` (replication/group/group-info-fields.ts).
 */
export const VERSION_6_PROBES = { sessions: 2, frames: 1 };
