<?php
// Answers each line of its input with the result of one INCR at the master. With phpredis the application asks again after an error.
$login = ['shop', 'word'];
$master = null;
while (fgets(STDIN) !== false) {
    try {
        if ($master === null) {
            $sentinel = new RedisSentinel($argv[1], (int) $argv[2], 0, null, 0, 0, $login);
            [$host, $port] = $sentinel->getMasterAddrByName('mymaster');
            $master = new Redis();
            $master->connect($host, (int) $port);
            $master->auth($login);
        }
        echo $master->incr('shop:visits'), "\n";
    } catch (RedisException $error) {
        $master = null;
        echo $error->getMessage(), "\n";
    }
}
