#!/usr/bin/env php
<?php
/* rounds_php.php -- php-redis's RedisCluster for clients.py: rounds_php.php NAME PORT */
declare(strict_types=1);

const KEYS = 20;
const SCRIPT = "return redis.call('INCR', KEYS[1])";
[, $name, $port] = $argv;

function expect($actual, $expected): void
{
    if ($actual !== $expected) {
        throw new Exception('expected ' . json_encode($expected) . ', got ' . json_encode($actual));
    }
}

$cluster = new RedisCluster(null, ["127.0.0.1:$port"], 60, 60);
echo "ready\n";
while (($line = fgets(STDIN)) !== false) {
    $number = (int) $line;
    for ($i = 0; $i < KEYS; $i++) {
        $key = "$name:$i";
        expect($cluster->incr($key), $number);
        expect($cluster->eval(SCRIPT, ["{{$key}}script"], 1), $number);
        expect($cluster->get("{{$key}}script"), "$number");
    }
    echo "$number\n";
}
