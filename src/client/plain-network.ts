/**
 * A network without TLS, for interactive tools. If a server closes a connection without a reply, one more connection finds out whether the
 * server expects TLS, and the error says so.
 */
import type { Address, ConnectionHandler, Network } from '../base/platform/platform.js';
import { TlsError } from '../base/platform/tls.js';
import type { ClientPlatform } from './connection.js';
import { ExplainingHandler, withConnect } from './connection-close-diagnosis.js';
import { speaksProtocol } from './tls-detection.js';

export function plainNetwork(machine: ClientPlatform): Network {
  return withConnect(machine.network, (address, options, owner) =>
    new PlainHandler(owner, machine, address).connect(machine.network, address, options),
  );
}

class PlainHandler extends ExplainingHandler {
  constructor(
    owner: ConnectionHandler,
    private readonly machine: ClientPlatform,
    private readonly address: Address,
  ) {
    super(owner);
  }

  protected override explain(
    error: Error | null,
    isSilent: boolean,
    callback: (explained: Error | null) => void,
  ): void {
    if (!isSilent) {
      callback(error);
      return;
    }
    speaksProtocol('TLS', this.machine, this.address, (expectsTls) => {
      callback(expectsTls ? new TlsError('other', 'the server speaks TLS. Connect with --tls') : error);
    });
  }
}
