/** The address of an instance, whose host name may come to resolve to another IP address. */
import { isNumericAddress } from '../../base/platform/ip-address.js';
import type { InstanceAddress } from './address.js';
import { STALE_NAME_MS } from './resolver.js';

export interface NameResolution {
  /** Calls back with null if the look-up fails. */
  readonly resolve: (address: InstanceAddress, callback: (resolved: InstanceAddress | null) => void) => void;
  readonly checkName: (address: InstanceAddress, onMoved: () => void) => void;
  readonly masterCount: () => number;
}

interface AddressListener {
  moved(address: InstanceAddress): void;
  /** A look-up has ended, and there is still no IP address. */
  unresolved(): void;
}

/** The interval between two checks of a server's name, and what each monitored master adds to it. */
const CHECK_GAP_MS = 5000;
const CHECK_GAP_PER_MASTER_MS = 100;

export class TrackedAddress {
  #address: InstanceAddress;
  /** `fresh`: the address comes from a look-up after the last attempt, so the next attempt needs none. */
  #lookUp: 'none' | 'under way' | 'fresh' = 'none';
  #checkedMs = -Infinity;
  #isClosed = false;

  constructor(
    address: InstanceAddress,
    private readonly names: NameResolution,
    private readonly listener: AddressListener,
  ) {
    this.#address = address;
  }

  get address(): InstanceAddress {
    return this.#address;
  }

  /** There is no IP address before the present look-up ends. */
  get isAwaited(): boolean {
    return this.#address.ip === '' && this.#lookUp === 'under way';
  }

  /** Begins a look-up for a connection attempt. Returns whether there is an IP address to connect to. */
  prepareAttempt(): boolean {
    if (this.#lookUp === 'fresh') this.#lookUp = 'none';
    else this.lookUp();
    return this.#address.ip !== '';
  }

  /** Tracks this host name from now on. The former one may have led here only because a name server is stale. */
  rename(host: string): void {
    if (!isNumericAddress(host)) this.#address = { ...this.#address, host };
  }

  lookUp(): void {
    const address = this.#address;
    if (this.#lookUp !== 'none' || isNumericAddress(address.host)) return;
    this.#lookUp = 'under way';
    this.names.resolve(address, (resolved) => this.onResolved(resolved));
  }

  /**
   * Resolves the name again if that is due. A connection that was made with a stale DNS response may work and lead to another server, and
   * nothing in its replies shows that.
   */
  check(nowMs: number, connectedMs: number): void {
    const gapMs = CHECK_GAP_MS + this.names.masterCount() * CHECK_GAP_PER_MASTER_MS;
    const lastMs = Math.max(connectedMs, this.#checkedMs);
    if (nowMs < lastMs + gapMs || lastMs > connectedMs + STALE_NAME_MS) return;
    this.#checkedMs = nowMs;
    this.names.checkName(this.#address, () => this.lookUp());
  }

  /** Ignores the results of later look-ups. */
  close(): void {
    this.#isClosed = true;
  }

  private onResolved(resolved: InstanceAddress | null): void {
    this.#lookUp = 'none';
    if (this.#isClosed) return;
    if (resolved !== null && resolved.host !== this.#address.host) return this.lookUp();
    if (resolved !== null && resolved.ip !== this.#address.ip) {
      this.#lookUp = 'fresh';
      this.#address = resolved;
      this.listener.moved(resolved);
    } else if (this.#address.ip === '') this.listener.unresolved();
  }
}
