<?php
// Answers each line of its input with the result of one INCR at the master. Predis sends no login to a sentinel.
require 'Predis/Autoloader.php';
Predis\Autoloader::register();

$master = new Predis\Client(["tcp://$argv[1]:$argv[2]?timeout=30"], [
    'replication' => 'sentinel',
    'service' => 'mymaster',
    'parameters' => ['username' => 'shop', 'password' => 'word'],
]);
while (fgets(STDIN) !== false) {
    try {
        echo $master->incr('shop:visits'), "\n";
    } catch (Predis\PredisException $error) {
        echo $error->getMessage(), "\n";
    }
}
