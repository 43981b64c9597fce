/** The lanes of one client. Each is opened when it is first needed, and gets the login and the settings of the client. */
import { Kind } from '../../commands/kinds.js';
import { AcknowledgedWrites } from '../../in-flight/acknowledged-writes.js';
import { ConnectionState } from '../../state/connection-state.js';
import type { Shard } from '../map/shard.js';
import { commandOf } from '../order/command-part.js';
import { ShardConnection, type LaneOwner } from './shard-connection.js';

export class ShardConnections {
  all: readonly ShardConnection[] = [];
  /** The lane that carried the last part. */
  latest: ShardConnection | null = null;
  /** The login, the protocol, the name and the settings that a server has accepted. */
  readonly identity = new ConnectionState();
  /** The commands that have switched tracking on. */
  tracking: readonly (readonly string[])[] = [];
  /** The client has asked for OPTIN or OPTOUT. */
  choosesCaching = false;
  /** A lane with writes has ended since the last WAIT. */
  hasLostWrites = false;
  /** Indexed by shard number. */
  private readonly byShard: (ShardConnection | undefined)[] = [];
  /** The acknowledged writes by shard number. They outlive a lane. */
  private readonly writes: (AcknowledgedWrites | undefined)[] = [];
  private readonly awake: ShardConnection[] = [];

  /** @param onClosed called for a lane that ends before its client */
  constructor(
    private readonly owner: LaneOwner,
    private readonly onClosed: (lane: ShardConnection) => void,
  ) {}

  find(shard: Shard): ShardConnection | undefined {
    return this.byShard[shard.number];
  }

  open(shard: Shard): ShardConnection {
    const lane = new ShardConnection(
      this.owner,
      shard,
      (this.writes[shard.number] ??= new AcknowledgedWrites()),
    );
    copyIdentity(this.identity, lane.state);
    for (const args of this.tracking) lane.sendCommand(null, commandOf(args, Kind.Tracking));
    this.byShard[shard.number] = lane;
    this.all = [...this.all, lane];
    return lane;
  }

  /** Adopts the login and settings that the server of a lane has just accepted. */
  adopt({ state }: ShardConnection): void {
    copyIdentity(state, this.identity);
  }

  /** The lane is closed later, in {@link work}, because it may be in the middle of a reply now. */
  close(lane: ShardConnection): void {
    if (this.find(lane.shard) !== lane) return;
    lane.isClosed = true;
    this.wake(lane);
    this.hasLostWrites ||= lane.lossCountAtWrite !== null;
    this.byShard[lane.shard.number] = undefined;
    this.all = this.all.filter((other) => other !== lane);
    if (this.latest === lane) this.latest = null;
    this.onClosed(lane);
  }

  /** Closes all lanes and clears the connection state, for RESET. */
  reset(): void {
    this.identity.reset();
    this.tracking = [];
    this.choosesCaching = false;
    for (const lane of this.all) this.close(lane);
  }

  wake(lane: ShardConnection): void {
    if (lane.isAwake) return;
    lane.isAwake = true;
    this.awake.push(lane);
  }

  /** Runs the lanes that have something to send. */
  work(): void {
    for (let lane; (lane = this.awake.pop()) !== undefined;) {
      lane.isAwake = false;
      if (lane.isClosed) lane.release();
      else lane.work();
    }
  }

  release(): void {
    for (const lane of [...this.all, ...this.awake.splice(0)]) lane.release();
    this.all = [];
  }
}

function copyIdentity(from: ConnectionState, to: ConnectionState): void {
  to.login = from.login;
  to.protocol = from.protocol;
  to.name = from.name;
  to.settings.clear();
  for (const [name, args] of from.settings) to.settings.set(name, args);
}
