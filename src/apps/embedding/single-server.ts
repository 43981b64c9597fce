/** A topology of one server. */
import { linesWith, serverConfiguration } from '../topologies/configuration.js';
import { flushMasters, type Roles } from '../topologies/control/roles.js';
import { LabError } from '../topologies/errors.js';
import { guardSetting } from '../topologies/data-loss-guard-setting.js';
import { Member } from '../topologies/member.js';
import {
  linesOf,
  requireFreePorts,
  Topology,
  type FindPorts,
  type TopologySettings,
} from '../topologies/topology.js';
import type { Platform } from '../../base/platform/platform.js';

export interface SingleServerOptions extends TopologySettings {
  /** Default: a free port. */
  readonly port?: number;
}

export class SingleServer extends Topology {
  readonly server: Member;

  constructor(platform: Platform, options: SingleServerOptions, port: number) {
    super(platform, options);
    const { password } = options;
    const location = this.locationOf('server-1', port);
    const extraLines = linesOf(options.serverDirectives, 0);
    const configuration = serverConfiguration({
      ...location,
      master: null,
      password,
      directives: [
        ...linesWith(this.networkDirectives(location.name)),
        ...linesWith(guardSetting(options, 'vedette', extraLines)),
        ...extraLines,
      ],
    });
    this.server = new Member(platform, {
      ...location,
      engine: 'vedette',
      configuration,
    });
  }

  get members(): readonly Member[] {
    return [this.server];
  }

  protected override openRelays(): Promise<void> {
    return this.relay(this.members);
  }

  protected override async bringUp(remainingMs: () => number): Promise<void> {
    await this.server.start(remainingMs());
  }
}

export class SingleRoles implements Roles {
  constructor(private readonly server: Member) {}

  master(): Promise<Member> {
    return Promise.resolve(this.server);
  }

  masters(): Promise<readonly Member[]> {
    return Promise.resolve([this.server]);
  }

  replicasOf(): Promise<readonly Member[]> {
    return Promise.resolve([]);
  }

  recordMasters(): Promise<void> {
    return Promise.resolve();
  }

  successor(): Promise<string> {
    return Promise.resolve('a single server has no replica');
  }

  async convergenceProblem(): Promise<string | null> {
    const { server } = this;
    if (server.state !== 'running') return `${server.name} is ${server.state}`;
    const role = await server.call('ROLE');
    if (!Array.isArray(role)) return `${server.name} does not report its role`;
    return role[0] === 'master' || role[3] === 'connected' ? null : `${server.name} is not in sync`;
  }

  initialRolesProblem(): Promise<string | null> {
    return this.convergenceProblem();
  }

  requestSwitchover(): Promise<void> {
    return Promise.reject(new LabError('NOT_SUPPORTED', 'A single server has no replica'));
  }

  flush(): Promise<void> {
    return flushMasters([this.server]);
  }
}

/** Returns the requested port, or a free one. @throws LabError PORT_IN_USE */
export async function choosePort(
  platform: Platform,
  options: SingleServerOptions,
  findPorts: FindPorts,
): Promise<number> {
  if (options.port === undefined) return (await findPorts(1, 0))[0]!;
  await requireFreePorts(platform, [options.port]);
  return options.port;
}
