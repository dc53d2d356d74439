# A Sidekiq job for `job-queues.ts`. As a program, it is the producer. Sidekiq reads REDIS_URL itself.
require 'sidekiq'

class CompleteJob
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV.fetch('COMPLETED_FILE'), "#{number}\n", mode: 'a')
  end
end

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  $stdin.each_line do |line|
    CompleteJob.perform_async(line.to_i)
    puts 'acknowledged'
  rescue Redis::BaseError => e
    puts "failed: #{e.message}"
  end
end
