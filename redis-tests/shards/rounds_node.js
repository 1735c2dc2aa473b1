#!/usr/bin/env node
/* rounds_node.js -- node-redis's cluster client for clients.py: rounds_node.js NAME PORT */
'use strict';

const assert = require('assert');
const readline = require('readline');
const redis = require('redis');

const KEYS = 20;
const SCRIPT = "return redis.call('INCR', KEYS[1])";
const [, , name, port] = process.argv;

async function main() {
    const cluster = redis.createCluster({
        rootNodes: [{ url: `redis://127.0.0.1:${port}` }],
        defaults: { socket: { connectTimeout: 60000 } },
    });
    await cluster.connect();
    console.log('ready');
    for await (const line of readline.createInterface({ input: process.stdin })) {
        const number = Number(line);
        const keys = Array.from({ length: KEYS }, (_, i) => `${name}:${i}`);
        const counts = await Promise.all(keys.map((key) => cluster.incr(key)));
        assert.deepStrictEqual(counts, keys.map(() => number));
        for (const key of keys) {
            assert.strictEqual(await cluster.eval(SCRIPT, { keys: [`{${key}}script`] }), number);
            assert.deepStrictEqual(await cluster.mGet([key, `{${key}}script`]), [line, line]);
        }
        console.log(line);
    }
    process.exit(0);
}

main();
