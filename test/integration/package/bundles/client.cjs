/** Prints the port of the master. The argument is the port of a sentinel, which is reached by a name. */
const { MasterDiscovery } = require('vedette/client');

const discovery = new MasterDiscovery({
  name: 'mymaster',
  // In capitals the name takes the way of all names, through the process for look-ups, and still needs no name server.
  sentinels: [{ host: 'LOCALHOST', port: Number(process.argv[2]) }],
  sentinelTimeoutMs: 60_000,
  masterTimeoutMs: 60_000,
});
discovery.resolve().then(({ address }) => {
  console.log(address.port);
  discovery.stop();
});
