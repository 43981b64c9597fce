/**
 * Before a member of a durable group loads its AOF, it queries its peers for their master's history. It then truncates a diverged tail, or
 * leaves an AOF unloaded that a snapshot will replace. Without a response, and with any doubt about its files, it loads them as they are.
 */
import { allMembers, formatAddress, type MemberAddress } from '../../failover/durable/membership-record.js';
import { RewindPoints, NOT_LEADING } from '../../failover/durable/rewind-points.js';
import { claimAfterTruncation } from '../../failover/durable/durability-claim.js';
import type { PersistentState } from '../../failover/durable/persistent-state.js';
import { QUICK_POLL_MS, SKEW_MS, STALL_MS } from '../../failover/durable/timeouts.js';
import type { AofDirectory } from '../../engine/persistence/aof/aof-directory.js';
import { ManifestError } from '../../engine/persistence/aof/manifest.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import { isSystemError } from '../../base/platform/system-errors.js';
import type { Server } from '../../engine/server/server.js';
import { GroupStateFile, GroupFileError } from '../group/group-state-file.js';
import { relationOfSource } from '../data-loss-guard/durable-replica-guard.js';
import { openPeerLink } from '../peer-link.js';
import { describeTruncation, planRewind, type Truncation } from './rewind-plan.js';

/**
 * The AOF bytes for each millisecond of waiting for a master. The group may need this server, so it waits only about a tenth of the time
 * that a second load would take.
 */
const BYTES_PER_WAITED_MS = 200_000;
/** An AOF below this size is loaded twice in less time than a silent member would cost. Only a prompt response is used then. */
const SMALL_LOG_BYTES = 256 * 1024;

export class StartupRewind {
  private readonly directory: AofDirectory;
  private readonly file: GroupStateFile;
  private endMs = 0;
  private awaitsSettling = false;

  constructor(
    private readonly server: Server,
    private readonly persistence: Persistence,
    private readonly beforeTruncation: () => void,
    /** @param unloaded the last position of a log that is not to be loaded */
    private readonly done: (unloaded: StreamPosition | null) => void,
  ) {
    const { disk } = server.platform;
    this.directory = persistence.aof.directory;
    this.file = new GroupStateFile(disk, disk.absolutePath(server.config.values['durable-group-file']));
  }

  run(): void {
    const saved = this.readFiles();
    if (saved === null || this.peersOf(saved).length === 0) return this.done(null);
    this.endMs = this.nowMs + Math.min(STALL_MS, this.logBytes / BYTES_PER_WAITED_MS);
    this.persistence.loading.begin(0, false);
    this.queryPeers(saved);
  }

  /**
   * Persists the durability claim for the truncated AOF. The claim must be just as true after the truncation, also if the process exits in
   * between.
   */
  saveClaim(
    saved: PersistentState,
    offer: RewindPoints,
    cut: Truncation,
    done: (errorText: string | null) => void,
  ): void {
    const [mark, end] = [cut.point.position, cut.latest].map((each) => offer.positionOf(each));
    const claim = claimAfterTruncation(saved.claim, mark, end, cut.isComplete);
    if (claim === saved.claim) done(null);
    else this.file.write({ ...saved, claim }, done);
  }

  private readFiles(): PersistentState | null {
    const { values } = this.server.config;
    if (!values.appendonly || !this.server.config.isDurable) return null;
    try {
      const { saved, isFileCopied } = this.file.read();
      this.directory.load();
      // A copied data directory names the servers of its original, which must not be queried.
      return isFileCopied || this.directory.manifest.increments.length === 0 ? null : saved;
    } catch (error) {
      // The normal startup reads these files again, and reports the error.
      if (error instanceof GroupFileError || error instanceof ManifestError || isSystemError(error))
        return null;
      throw error;
    }
  }

  private peersOf({ id, record }: PersistentState): MemberAddress[] {
    if (record === null) return [];
    const { replicaof } = this.server.config.values;
    const servers = allMembers(record).filter(
      (each) => each.id !== id && each.host !== '' && !record.witnesses.includes(each.id),
    );
    const addresses = replicaof === null ? servers : [replicaof, ...servers];
    return [...new Map(addresses.map((each) => [formatAddress(each), each])).values()];
  }

  private queryPeers(saved: PersistentState): void {
    const { server } = this;
    const open = new Set(this.peersOf(saved));
    let isElectionLikely = false;
    const end = (offer: RewindPoints | null): void => {
      open.clear();
      timer.cancel();
      for (const link of links) link.close();
      if (offer !== null) this.handleOffer(saved, offer);
      else if (isElectionLikely) this.retryQuery(saved);
      else this.finish();
    };
    const onReply = (address: MemberAddress, reply: unknown): void => {
      if (!open.delete(address)) return;
      const offer = typeof reply === 'string' ? RewindPoints.parse(reply) : null;
      isElectionLikely ||= reply === NOT_LEADING;
      if (offer?.isValidFor(saved.record?.group, saved.promised) === true) end(offer);
      else if (open.size === 0) end(null);
    };
    const minWaitMs = this.logBytes < SMALL_LOG_BYTES ? QUICK_POLL_MS / 5 : QUICK_POLL_MS;
    const waitMs = Math.max(minWaitMs, Math.ceil(this.endMs - this.nowMs));
    const timer = server.platform.timers.after(waitMs, () => end(null));
    const links = [...open].map((address) => {
      const link = openPeerLink(server, address, () => onReply(address, null));
      link.send(['REPLCONF', 'HISTORY', saved.id], (reply) => onReply(address, reply));
      return link;
    });
  }

  private retryQuery(saved: PersistentState): void {
    if (this.nowMs + SKEW_MS > this.endMs) this.finish();
    else this.server.platform.timers.after(SKEW_MS, () => this.queryPeers(saved));
  }

  private handleOffer(saved: PersistentState, offer: RewindPoints): void {
    const { server } = this;
    if (this.awaitsSettling && offer.fields.isSettling) return this.retryQuery(saved);
    planRewind(server, this.persistence.aof, offer, (plan) => {
      if (plan.kind === 'cut') return this.cut(saved, offer, plan);
      if (plan.kind === 'wait') {
        // After its load this server would wait just as long.
        this.awaitsSettling = true;
        this.endMs = this.nowMs + STALL_MS;
        return this.retryQuery(saved);
      }
      // A server that leaves its AOF unloaded is recovering. That delays no election if it is out of sync anyway.
      const isUseless =
        plan.kind === 'unshared' &&
        offer.fields.isAway &&
        server.role === 'replica' &&
        relationOfSource({ term: offer.storedTerm }, plan.latest) === 'contains';
      if (isUseless) server.log.notice(`The AOF is not loaded, because ${plan.reason}.`);
      this.finish(isUseless ? plan.latest : null);
    });
  }

  private cut(saved: PersistentState, offer: RewindPoints, cut: Truncation): void {
    const { log } = this.server;
    const end = (errorText: string | null): void => {
      if (errorText !== null) log.warning(`The AOF cannot be truncated: ${errorText}`);
      this.finish();
    };
    log.notice(describeTruncation(cut));
    this.beforeTruncation();
    this.saveClaim(saved, offer, cut, (errorText) =>
      errorText === null ? cut.tail.cutOff(end) : end(errorText),
    );
  }

  private finish(unloaded: StreamPosition | null = null): void {
    this.server.beginTurn();
    this.persistence.loading.end();
    this.done(unloaded);
  }

  private get logBytes(): number {
    return this.directory.sizeBytes(this.directory.manifest);
  }

  private get nowMs(): number {
    return this.server.platform.clock.monotonicMs();
  }
}
