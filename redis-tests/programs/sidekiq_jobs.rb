# sidekiq_jobs.rb -- sidekiq's job: its workers load it, and its client gives them jobs, as jobs.py does.
#
#     sidekiq_jobs.rb COUNT
# frozen_string_literal: true

require 'sidekiq'

LATER_EVERY = 5
DELAY_S = 3
GIVING_S = ENV.fetch('GIVING_S').to_f

class Job
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV.fetch('DONE'), "#{number} #{Time.now.to_f}\n", mode: 'a')
  end
end

def give(number)
  delay = (number % LATER_EVERY).zero? ? DELAY_S : 0
  begin_at = Time.now.to_f + delay
  delay.zero? ? Job.perform_async(number) : Job.perform_in(delay, number)
  puts "#{number} #{begin_at}"
end

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  count = ARGV[0].to_i
  count.times do |number|
    give(number)
    sleep GIVING_S / count
  end
end
