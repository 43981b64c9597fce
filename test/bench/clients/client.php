<?php
// Increments a key with Predis or phpredis and the settings of CLIENT_OPTIONS. Each error is a line in CLIENT_ERRORS.
$options = json_decode(getenv('CLIENT_OPTIONS'), true);
$topology = getenv('VEDETTE_TOPOLOGY');
$addresses = explode(',', getenv('VEDETTE_PROXY') ?: getenv('VEDETTE_SENTINELS') ?: getenv('VEDETTE_NODES'));

if (getenv('CLIENT') === 'predis') {
    require 'Predis/Autoloader.php';
    Predis\Autoloader::register();
    $urls = array_map(fn ($address) => "tcp://$address", $addresses);
    $client = match ($topology) {
        'sentinel' => new Predis\Client($urls, ['replication' => 'sentinel', 'service' => getenv('VEDETTE_MASTER_NAME')] + $options),
        'cluster' => new Predis\Client($urls, ['cluster' => 'redis'] + $options),
        'proxy' => new Predis\Client($urls[0], $options),
    };
} elseif ($topology === 'cluster') {
    $client = new RedisCluster(null, $addresses, $options['timeout'] ?? 0, $options['read_timeout'] ?? 0);
} else {
    [$host, $port] = explode(':', $addresses[0]);
    $client = new Redis();
    $client->connect($host, (int) $port);
}

while (true) {
    try {
        // phpredis returns false for an error reply.
        if ($client->incr('counter') === false) throw new RuntimeException();
    } catch (Exception $error) {
        file_put_contents(getenv('CLIENT_ERRORS'), get_class($error) . "\n", FILE_APPEND);
    }
    usleep(20000);
}
