# sidekiq_queues.rb -- the job of test_sidekiq.py. As a program, it enqueues jobs until its input ends, and prints their count.
# frozen_string_literal: true

require 'sidekiq'

class NumberedJob
  include Sidekiq::Worker

  def perform(number)
    sleep 0.05
    File.write(ENV.fetch('DONE'), "#{number}\n", mode: 'a')
  end
end

def enqueue(queue, numbers)
  Sidekiq::Client.push_bulk('class' => NumberedJob, 'queue' => queue, 'args' => numbers.map { |number| [number] })
rescue Redis::BaseError
  sleep 0.1
  retry
end

if $PROGRAM_NAME == __FILE__
  count = 0
  # A large batch keeps all threads busy, and small ones wake idle threads.
  [400, *[3] * 19].cycle do |size|
    enqueue(ARGV.rotate!.first, count...count + size)
    count += size
    break if $stdin.wait_readable(0.1)
  end
  puts count
end
