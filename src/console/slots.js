// @ts-check
// slots.js -- finds the shard of a key. A request for the keys of one shard needs no locks across shards.

import {latest} from './pulse.js';

export const SLOTS = 16384;

/** Turns "0-99,105" into [[0, 99], [105, 105]].
 * @param {string} slots */
export function rangesOf(slots) {
  return slots.split(',').filter(Boolean).map((range) => range.split('-').map(Number))
    .map(([first, last = first]) => [first, last]);
}

/** Computes the CRC16 of the key or its hash tag, as Redis Cluster does.
 * @param {string} key */
function slotOf(key) {
  let crc = 0;
  for (const byte of key.match(/^[^{]*\{([^}]+)\}/)?.[1] ?? key) {
    crc ^= byte.charCodeAt(0) << 8;
    for (let bit = 0; bit < 8; bit++) {
      crc = (crc << 1 ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
    }
  }
  return crc % SLOTS;
}

/** Returns the function from a key to its shard, by the last slot map. Without a map, all keys are in shard 0.
 * @returns {(key: string) => number} */
export function shardFinder() {
  const owners = new Uint8Array(SLOTS);
  for (const {shard, slots} of latest.shards?.shards ?? []) {
    rangesOf(slots).forEach(([first, last]) => owners.fill(shard, first, last + 1));
  }
  return (key) => owners[slotOf(key)];
}

/** @param {Iterable<string>} keys */
export function groupByShard(keys) {
  const shardOf = shardFinder();
  /** @type {Map<number, string[]>} */
  const groups = new Map();
  for (const key of keys) {
    const shard = shardOf(key), group = groups.get(shard) ?? [];
    group.push(key);
    groups.set(shard, group);
  }
  return groups;
}
