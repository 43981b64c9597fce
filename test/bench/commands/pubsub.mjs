const inspection = (run) => ({ name: run.split(' ', 2).join('-').toLowerCase(), run, mayBeEmpty: true });

export const pubsubCases = [
  { run: 'PUBLISH news <value>', subscription: ['SUBSCRIBE', 'news'] },
  { run: 'SPUBLISH news <value>', subscription: ['SSUBSCRIBE', 'news'] },
  { run: ['SUBSCRIBE channel:<key>', 'UNSUBSCRIBE channel:<key>'] },
  { run: ['PSUBSCRIBE channel:<key>:*', 'PUNSUBSCRIBE channel:<key>:*'] },
  { run: ['SSUBSCRIBE channel:<key>', 'SUNSUBSCRIBE channel:<key>'] },
  inspection('PUBSUB CHANNELS'),
  inspection('PUBSUB NUMPAT'),
  inspection('PUBSUB NUMSUB news'),
  inspection('PUBSUB SHARDCHANNELS'),
  inspection('PUBSUB SHARDNUMSUB news'),
];
