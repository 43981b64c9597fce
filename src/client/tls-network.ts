/** A network whose outgoing connections are TLS connections, so that the code above it needs to know nothing of TLS. */
import type { Address, ConnectionHandler, Network, Timer } from '../base/platform/platform.js';
import { TlsError, type TlsClientSettings, type TlsProblem } from '../base/platform/tls.js';
import { formatAddress } from './address.js';
import type { ClientPlatform } from './connection.js';
import { ExplainingHandler, withConnect } from './connection-close-diagnosis.js';
import { speaksProtocol } from './tls-detection.js';

/** Advice for each kind of TLS error, phrased for the command line or for the options. */
export type TlsAdvice = Readonly<Partial<Record<TlsProblem, string>>>;

interface TlsNetworkOptions {
  /** Read again for each connection. */
  readonly settings: TlsClientSettings;
  readonly advice?: TlsAdvice;
  /** Whether to diagnose a slow handshake with one more connection. A Redis server without TLS never responds to a handshake. */
  readonly diagnosesSlowHandshakes?: boolean;
}

/** Most handshakes take a few milliseconds. */
const LONG_HANDSHAKE_MS = 250;

export function tlsNetwork(machine: ClientPlatform, options: TlsNetworkOptions): Network {
  const { network } = machine;
  // The peers that are known to speak TLS. A slow handshake with one means that it is busy, and a further connection would add to its load.
  const tlsPeers = new Set<string>();
  return withConnect(network, (address, connectOptions, owner) => {
    const name = formatAddress(address);
    const isDiagnosed = options.diagnosesSlowHandshakes === true && !tlsPeers.has(name);
    const handler = new TlsHandler(owner, options, isDiagnosed ? () => tlsPeers.add(name) : null);
    if (isDiagnosed) handler.diagnoseLater(machine, address);
    return handler.connect(network, address, { ...connectOptions, tls: options.settings });
  });
}

class TlsHandler extends ExplainingHandler {
  private timer: Timer | null = null;
  private isPlainPeer = false;

  constructor(
    owner: ConnectionHandler,
    private readonly options: TlsNetworkOptions,
    private readonly onHandshake: (() => void) | null,
  ) {
    super(owner);
  }

  diagnoseLater(machine: ClientPlatform, address: Address): void {
    this.timer = machine.timers.after(LONG_HANDSHAKE_MS, () => {
      speaksProtocol('plain', machine, address, (isPlain) => {
        if (!isPlain || this.isConnected) return;
        this.isPlainPeer = true;
        this.abandon();
      });
    });
  }

  override onConnect(): void {
    this.timer?.cancel();
    this.onHandshake?.();
    super.onConnect();
  }

  protected override explain(
    error: Error | null,
    isSilent: boolean,
    callback: (explained: Error | null) => void,
  ): void {
    this.timer?.cancel();
    if (this.isPlainPeer) callback(this.advised(new TlsError('plain peer', 'the server does not speak TLS')));
    else if (error instanceof TlsError) callback(this.advised(error));
    else if (isSilent) callback(this.advised(this.silence()));
    else callback(error);
  }

  /** A server that does not accept a client's certificate may close the connection without giving the reason. */
  private silence(): TlsError {
    const text = 'the server closed the connection before its first reply';
    return this.options.settings.identity === undefined
      ? new TlsError('no certificate', `${text}, as it does if it requires a certificate`)
      : new TlsError('refused', `${text}, as it does if it does not accept a certificate`);
  }

  private advised(error: TlsError): TlsError {
    const advice = this.options.advice?.[error.problem];
    if (advice === undefined) return error;
    return new TlsError(error.problem, `${error.message}. ${advice}`, error.part);
  }
}
