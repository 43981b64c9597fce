/** Three members of `vedette serve`, with the connections that send load through the proxy of the first one. */
import { ReservedPorts } from '../../../dist/apps/topologies/ports/reserved-ports.js';
import { ServedMembers } from '../../support/served-members.ts';
import { MeasuredServer } from '../commands/harness/measured-server.mjs';
import { Connection } from '../support/connection.mjs';
import { platform } from '../support/harness.mjs';

const THREE = [1, 2, 3];
/** So that a busy machine causes no failover. */
const DOWN_AFTER_MS = 30_000;

export class MeasuredGroup extends MeasuredServer {
  #ports = new ReservedPorts(platform);
  #members = null;
  #appendfsync;

  /** @param appendfsync empty for the build's default */
  constructor(program, appendfsync = '') {
    super(program);
    this.#appendfsync = appendfsync;
  }

  async start() {
    this.port = await this.#ports.reserveRange(1, 20_000, [1000, 2000, 3000]);
    this.#members = new ServedMembers(this.port, this.program);
    this.login = [this.#members.environment.VEDETTE_PASSWORD];
    for (const number of THREE) this.#members.start(number, THREE, '--down-after', String(DOWN_AFTER_MS));
    await this.#members.untilReady(...THREE);
    this.administrator = await this.connect();
    if (this.#appendfsync !== '')
      await this.administrator.call('CONFIG', 'SET', 'appendfsync', this.#appendfsync);
  }

  get host() {
    return this.#members.hostOf(1);
  }

  connect() {
    return Connection.open(this.port, this.login, this.host);
  }

  /** The members with their proxies, servers and sentinels. */
  get processes() {
    return THREE.flatMap((number) => this.#members.pidsOf(number)).map((pid) => ({ pid }));
  }

  async settle() {
    await this.administrator.call('SET', 'settled', 'yes');
    await this.administrator.call('WAIT', THREE.length - 1, 0);
  }

  async close() {
    await this.#members?.close();
    this.#ports.release();
  }
}
