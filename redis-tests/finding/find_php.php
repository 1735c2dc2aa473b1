#!/usr/bin/env php
<?php
/* find_php.php -- php-redis looks for the leader: find_php.php sentinel|cluster STOP PORT...
 *
 * Writes values until the file STOP is there, then reads all of them back; with sentinel from a replica.
 */
declare(strict_types=1);

[, $way, $stop] = $argv;
$ports = array_map('intval', array_slice($argv, 3));

/* Here the library asks Sentinels, and the program connects to where they say. */
function find(array $ports, bool $isWriter): Redis
{
    foreach ($ports as $port) {
        try {
            $sentinel = new RedisSentinel('127.0.0.1', $port, 1.0, null, 0, 1.0);
            $address = $sentinel->getMasterAddrByName('mymaster');
            foreach ($isWriter ? [] : $sentinel->slaves('mymaster') as $replica) {
                if ($replica['flags'] === 'slave') {
                    $address = [$replica['ip'], $replica['port']];
                }
            }
            if ($address) {
                $client = new Redis();
                $client->connect($address[0], (int) $address[1], 1.0, null, 0, 5.0);
                return $client;
            }
        } catch (RedisException $error) {
            /* The next one may know. */
        }
    }
    throw new RedisException('no Sentinel knows a master');
}

function connect(string $way, array $ports, bool $isWriter): Redis|RedisCluster
{
    $seeds = array_map(fn ($port) => "127.0.0.1:$port", $ports);
    return $way === 'cluster' ? new RedisCluster(null, $seeds, 1.0, 5.0) : find($ports, $isWriter);
}

/* As programs do: what was not answered is asked again, on a new connection. */
function insist(callable $connect, Redis|RedisCluster|null &$client, callable $ask)
{
    while (true) {
        try {
            $client ??= $connect();
            return $ask($client);
        } catch (RedisException | RedisClusterException $error) {
            $client = null;
            usleep(10000);
        }
    }
}

$client = null;
$number = 0;
while (!file_exists($stop)) {
    $number++;
    insist(fn () => connect($way, $ports, true), $client,
        fn ($to) => $to->set("$way:php:$number", $number));
    printf("%d %.6f\n", $number, microtime(true));
    usleep(5000);
    clearstatcache();
}
$client = null;
$found = 0;
for ($i = 1; $i <= $number; $i++) {
    $value = insist(fn () => connect($way, $ports, false), $client,
        fn ($from) => $from->get("$way:php:$i"));
    $found += $value === (string) $i;
}
echo "found $found\n";
