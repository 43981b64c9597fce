/** Warns of common mistakes: a loopback address for the master, generated lines from another machine, and a master without a sync delay. */
import { isLocalMachineHost } from '../base/platform/ip-address.js';
import type { Hello } from './hello-message.js';
import { joinHostPort } from './instances/address.js';
import type { InfoReport } from './instances/info-report.js';
import { isLoopback, isRemote, isUnreachableFrom } from './instances/loopback.js';
import type { MonitoredMaster } from './instances/master.js';
import type { Peer } from './instances/peer.js';
import type { Replica } from './instances/replica.js';
import type { Sentinel } from './sentinel.js';

export type MistakesContext = Pick<
  Sentinel,
  'announcedPort' | 'hasGuards' | 'log' | 'myId' | 'nowMs' | 'options' | 'periods' | 'processId'
>;

/** A limit is needed because hellos are not authenticated, and may name any number of addresses. */
const MAX_ENTRIES = 100;
/** How long a sentinel with a duplicate id is remembered. Sentinels publish a hello at least every six seconds. */
const DUPLICATE_MEMORY_MS = 15_000;

interface Duplicate {
  readonly firstHeardMs: number;
  lastHeardMs: number;
  isConfirmed: boolean;
}

export class ConfigurationMistakes {
  /** The hosts in this sentinel's own hellos, which it receives too. */
  readonly #announcedHosts = new Set<string>();
  readonly #duplicates = new Map<string, Duplicate>();
  /** For a replica of a master with a loopback address: both addresses of that master, as {@link pathOf} joins them. */
  readonly #provenPaths = new WeakMap<Replica, string>();
  readonly #warnings = new Set<string>();

  constructor(private readonly sentinel: MistakesContext) {}

  /** The addresses of other sentinels that use this sentinel's id. */
  get duplicates(): string[] {
    this.#forgetSilentDuplicates();
    return [...this.#duplicates].flatMap(([address, { isConfirmed }]) => (isConfirmed ? [address] : []));
  }

  recordAnnouncedHost(host: string): void {
    this.#announcedHosts.add(host);
  }

  hasAnnounced(host: string): boolean {
    return this.#announcedHosts.has(host);
  }

  /** Detects another sentinel that uses this sentinel's id. Called only for hellos with that id. */
  checkHello({ host, port }: Hello): void {
    const { announcedPort, periods, myId } = this.sentinel;
    if (port === announcedPort && this.#announcedHosts.has(host)) return;
    const nowMs = this.sentinel.nowMs();
    const address = joinHostPort(host, port);
    this.#forgetSilentDuplicates();
    const duplicate = this.#duplicates.get(address) ?? {
      firstHeardMs: nowMs,
      lastHeardMs: nowMs,
      isConfirmed: false,
    };
    if (this.#duplicates.size < MAX_ENTRIES) this.#duplicates.set(address, duplicate);
    duplicate.lastHeardMs = nowMs;
    // A replica that catches up repeats this sentinel's hellos from a former address, but only in one burst.
    duplicate.isConfirmed = port !== announcedPort || nowMs - duplicate.firstHeardMs > periods.publishMs / 2;
    if (duplicate.isConfirmed)
      this.#warn(
        `The sentinel at ${address} has the same id as this sentinel, ${myId}, so they count as one voter. ` +
          "A configuration file was copied with its generated lines. Stop one of them, remove 'sentinel myid' and " +
          "'sentinel known-sentinel' from its file, and start it again.",
      );
  }

  /** Called when a peer has reported which process it is. Warns if that is this sentinel itself. */
  checkPeer({ process, address, master }: Peer): void {
    if (process?.id !== this.sentinel.processId) return;
    this.#warn(
      `The known sentinel ${joinHostPort(address.host, address.port)} of ${master.name} is this sentinel itself. ` +
        (isLoopback(address)
          ? "Another sentinel announces a loopback address, or the 'sentinel known-sentinel' lines were copied from another file. "
          : "The configuration file was probably copied from another machine with its 'sentinel known-sentinel' lines. ") +
        'The entry counts towards the majority until SENTINEL RESET.',
    );
  }

  /** Called with each INFO of a master. A master with known replicas is skipped, because it has been a master and was only demoted. */
  checkMaster(
    { name, address, replicas }: MonitoredMaster,
    { masterHost, masterPort, version }: InfoReport,
  ): void {
    if (this.sentinel.hasGuards && replicas.size > 0 && parseInt(version) < 7)
      this.#warn(
        `The master ${name} runs Redis ${version}, where 'repl-diskless-sync' is off by default. Make sure that all servers have it on, ` +
          'or their replicas can copy a master that restarts empty before the sentinels replace it.',
      );
    if (masterHost === null || masterPort === null || replicas.size > 0) return;
    if (!isLoopback(address) || isLocalMachineHost(masterHost)) return;
    this.#warn(
      `This sentinel knows the master ${name} by the loopback address ${joinHostPort(address.host, address.port)}, but that server ` +
        `is a replica of ${joinHostPort(masterHost, masterPort)}. Give 'sentinel monitor' the master's address.`,
    );
  }

  checkReplica(replica: Replica): void {
    const { master } = replica;
    if (master.failoverInProgress) return;
    if (isLoopback(master.address)) this.#checkLoopbackMaster(master, replica);
    else if (replica.isUnreachableForOthers)
      this.#warn(
        `The replica ${replica.name} of ${master.name} has a loopback address, so replicas on other machines could not ` +
          "follow it. Set its 'replica-announce-ip', and send SENTINEL RESET.",
      );
  }

  /** False if REPLICAOF to the master would break the replica's link, or would replace a working address by a doubtful one. */
  mayCorrect(replica: Replica): boolean {
    const { master } = replica;
    if (!isLoopback(master.address)) return true;
    if (this.#followsByOtherAddress(replica)) return false;
    return !isUnreachableFrom(replica, master.address, this.sentinel.options.announceHostnames);
  }

  #checkLoopbackMaster(master: MonitoredMaster, replica: Replica): void {
    if (replica.follows(master.address) && replica.masterLinkUp) return;
    if (replica.followsMasterUnderAlias) this.#provenPaths.set(replica, pathOf(replica));
    const hasAlias = this.#followsByOtherAddress(replica);
    if (!hasAlias && !isRemote(replica)) return;
    const known = joinHostPort(master.address.ip || master.address.host, master.address.port);
    const alias = hasAlias
      ? ` Its replicas use ${joinHostPort(replica.masterHost, replica.masterPort)}.`
      : '';
    this.#warn(
      `This sentinel knows the master ${master.name} by the loopback address ${known}, which replicas, sentinels and clients ` +
        `on other machines cannot use.${alias} Give 'sentinel monitor' an address that all machines reach.`,
    );
  }

  #followsByOtherAddress(replica: Replica): boolean {
    return replica.reportedRole === 'replica' && this.#provenPaths.get(replica) === pathOf(replica);
  }

  #forgetSilentDuplicates(): void {
    const sinceMs = this.sentinel.nowMs() - DUPLICATE_MEMORY_MS;
    for (const [address, { lastHeardMs }] of this.#duplicates)
      if (lastHeardMs < sinceMs) this.#duplicates.delete(address);
  }

  #warn(text: string): void {
    if (this.#warnings.has(text) || this.#warnings.size >= MAX_ENTRIES) return;
    this.#warnings.add(text);
    this.sentinel.log.warning(text);
  }
}

function pathOf({ master: { address }, masterHost, masterPort }: Replica): string {
  return `${joinHostPort(masterHost, masterPort)} ${joinHostPort(address.host, address.port)}`;
}
