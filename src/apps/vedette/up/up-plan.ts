/** The input and the result of planning a topology for `vedette up`. */
import type { Command } from 'commander';
import type { TopologyPresenter } from './topology-presenter.js';
import type { PersistentDirectory } from './persistent-directory.js';
import type {
  ConfigurationFiles,
  ImportedConfiguration,
} from '../../topologies/imported/imported-configuration.js';
import type { Engine } from '../../topologies/programs.js';
import type { RelayFlags, Relays } from './network-relay-options.js';

/** Options of `up sentinel` and `up cluster`. */
export interface UpFlags extends RelayFlags, ConfigurationFiles {
  readonly replicas: number;
  readonly port: number;
  readonly dir?: string;
  readonly engine: Engine;
  readonly json?: true;
  readonly exec?: string;
  readonly verbose?: true;
  readonly durable?: true;
  readonly fast?: true;
  readonly guards?: true;
  readonly demo?: true;
  readonly proxy?: true;
  readonly proxyPort?: number;
  readonly tls?: true;
  readonly watch?: true;
  readonly watchPort?: number;
  readonly controlPort?: number;
}

export interface PlanContext {
  readonly command: Command;
  readonly directory: PersistentDirectory | null;
  readonly imported: ImportedConfiguration | null;
  readonly relays: Relays;
}

export interface Plan {
  readonly summary: string;
  /** What `--demo` has switched on. */
  readonly demoNote?: string;
  readonly start: (warn: (text: string) => void) => Promise<TopologyPresenter>;
}
