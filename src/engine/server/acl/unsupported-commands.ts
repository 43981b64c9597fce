/**
 * Commands and categories of Redis 8.8 and Valkey 9.1 that this server does not have. Rules and `rename-command` may name
 * them. Such a rule changes no permission here, and stays in the user's text for the server that reads the file next.
 */

const ABSENT: ReadonlySet<string> = new Set([
  ...['@array', '@search', '@json', '@timeseries', '@bloom', '@cuckoo', '@cms', '@topk', '@tdigest'],
  ...['arcount', 'ardel', 'ardelrange', 'arget', 'argetrange', 'argrep', 'arinfo', 'arinsert', 'arlastitems'],
  ...['arlen', 'armget', 'armset', 'arnext', 'arop', 'arring', 'arscan', 'arseek', 'arset'],
  ...['vadd', 'vcard', 'vdim', 'vemb', 'vgetattr', 'vinfo', 'vismember', 'vlinks', 'vrandmember', 'vrange'],
  ...['vrem', 'vsetattr', 'vsim'],
  ...['hotkeys', 'hotkeys|get', 'hotkeys|help', 'hotkeys|reset', 'hotkeys|start', 'hotkeys|stop'],
  ...['client|import-source', 'cluster|migration', 'cluster|syncslots', 'clusterscan'],
  // Only sentinels lack these.
  ...['client|caching', 'client|tracking'],
]);

/** The commands of the modules that Redis 8 bundles. */
const MODULE_COMMAND = /^(?:_?ft|search|json|ts|timeseries|bf|cf|cms|topk|tdigest)\.[\w.|-]+$/;

/** @param name in lower case: `vadd`, `hotkeys|get`, `@array` */
export function isAbsentCommand(name: string): boolean {
  return ABSENT.has(name) || MODULE_COMMAND.test(name);
}
