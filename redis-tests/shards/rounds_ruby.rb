#!/usr/bin/env ruby
# rounds_ruby.rb -- ruby-redis's cluster client for clients.py: rounds_ruby.rb NAME PORT
# frozen_string_literal: true

require 'redis'

KEYS = 20
SCRIPT = "return redis.call('INCR', KEYS[1])"
$stdout.sync = true
name, port = ARGV

def expect(actual, expected)
  raise "expected #{expected.inspect}, got #{actual.inspect}" unless actual == expected
end

cluster = Redis.new(cluster: ["redis://127.0.0.1:#{port}"], timeout: 60)
puts 'ready'
$stdin.each_line do |line|
  number = line.to_i
  KEYS.times do |i|
    key = "#{name}:#{i}"
    expect(cluster.incr(key), number)
    expect(cluster.eval(SCRIPT, keys: ["{#{key}}script"]), number)
    expect(cluster.mget(key, "{#{key}}script"), [number.to_s] * 2)
  end
  puts number
end
