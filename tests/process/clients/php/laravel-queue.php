<?php
// Runs Laravel's queue worker on jobs that are immediate, delayed and retried, and then clears the queue.
foreach (['Container', 'Events', 'Queue', 'Redis'] as $component) require "Illuminate/$component/autoload.php";

use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Events\Dispatcher;
use Illuminate\Queue\{Capsule\Manager, Worker, WorkerOptions};
use Illuminate\Redis\RedisManager;

class Record
{
    public static array $completed = [];

    public function fire($job, $name)
    {
        if ($name === 'retried' && $job->attempts() === 1) throw new DomainException('the first attempt fails');
        self::$completed[] = $name;
        $job->delete();
    }
}

class RethrowUnexpected implements ExceptionHandler
{
    public function report(Throwable $error) { if (!$error instanceof DomainException) throw $error; }
    public function shouldReport(Throwable $error) { return true; }
    public function render($request, Throwable $error) { throw $error; }
    public function renderForConsole($output, Throwable $error) { throw $error; }
}

function check(bool $holds, string $claim)
{
    if (!$holds) throw new AssertionError($claim);
}

$manager = new Manager();
$app = $manager->getContainer();
$app->instance('redis', new RedisManager($app, 'phpredis', ['default' => ['host' => '127.0.0.1', 'port' => $argv[1]]]));
$manager->addConnection(['driver' => 'redis', 'connection' => 'default', 'queue' => 'default', 'retry_after' => 90]);
$queue = $manager->getConnection();

$queue->bulk(['Record', 'Record'], 'bulk');
$queue->push('Record', 'retried');
$queue->later(1, 'Record', 'delayed');
$worker = new Worker($manager->getQueueManager(), new Dispatcher($app), new RethrowUnexpected(), fn () => false);
$options = new WorkerOptions(sleep: 0.1, maxTries: 2);
while ($queue->size() > 0) $worker->runNextJob('default', 'default', $options);
sort(Record::$completed);
check(Record::$completed === ['bulk', 'bulk', 'delayed', 'retried'], 'each job completes once');

$queue->push('Record', 'cleared');
check($queue->clear('default') === 1 && $queue->size() === 0, 'the queue is cleared');
echo "done\n";
