<?php
// Predis for `restarts.ts`, which describes the requests. Arguments: the ports of the nodes.
require 'Predis/autoload.php';

$sentinels = array_map(fn ($port) => "tcp://127.0.0.1:$port", array_slice($argv, 1));
// As in a web application, each request has its own client. It reads from a replica until its first write.
$connect = fn () => new Predis\Client($sentinels, ['replication' => 'sentinel', 'service' => 'mymaster']);
// The input is a socket, on which PHP would otherwise stop waiting after a minute.
stream_set_timeout(STDIN, -1);
while (($line = fgets(STDIN)) !== false) {
    [, $key] = explode(' ', trim($line));
    try {
        echo $connect()->incr($key) . ' ' . $connect()->get($key) . "\n";
    } catch (Predis\PredisException $error) {
        echo "failed: {$error->getMessage()}\n";
    }
}
