/** The state and services that most components of a cluster node need: the view, nodes.conf, the log, the settings and the time. */
import type { ConfigValues } from '../base/config/directives/index.js';
import type { ServerConfig } from '../base/config/server-config.js';
import type { Logger } from '../base/log/logger.js';
import type { SteadyClock } from '../base/platform/steady-clock.js';
import type { NodesStore } from './nodes-file/store.js';
import type { ClusterView } from './view/cluster-view.js';

export class NodeContext {
  constructor(
    readonly view: ClusterView,
    readonly store: NodesStore,
    readonly log: Logger,
    private readonly config: ServerConfig,
    private readonly clock: SteadyClock,
  ) {}

  get values(): ConfigValues {
    return this.config.values;
  }

  get isDurable(): boolean {
    return this.config.isDurable;
  }

  /** Unix time in milliseconds, from a clock that never jumps. */
  get nowMs(): number {
    return this.clock.nowMs();
  }

  get nodeTimeoutMs(): number {
    return this.values['cluster-node-timeout'];
  }
}
